package lease

import (
	"context"
	"os"
	"sync"
	"time"

	"golang.org/x/term"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
	"github.com/fitzwire/fitz/tools/internal/cli/watch"
)

// redrawEvery is how often a screen is drawn anew although nothing changed: times since something go on.
const redrawEvery = time.Second

// screen draws the view of a watch on a terminal.
type screen struct {
	file     *os.File
	selector string
	observer *fitz.InventoryObserver

	mu sync.Mutex // of the terminal
}

func newScreen(file *os.File, selector string, observer *fitz.InventoryObserver) *screen {
	return &screen{file: file, selector: selector, observer: observer}
}

// run draws the screen whenever something changes, and every second, until ctx ends, the view fails or the terminal is gone.
func (s *screen) run(ctx context.Context) error {
	if _, err := s.file.WriteString(display.HideCursor + display.ClearAll); err != nil {
		return err
	}
	defer func() { _, _ = s.file.WriteString(display.ShowCursor) }()
	ctx, cancel := context.WithCancelCause(ctx)
	var redrawing sync.WaitGroup
	defer redrawing.Wait()
	defer cancel(nil)
	redrawing.Go(func() {
		if err := cli.Every(ctx, redrawEvery, s.draw); err != nil {
			cancel(err)
		}
	})
	if err := s.draw(); err != nil {
		return err
	}
	for _, err := range s.observer.Changes(ctx) {
		if err != nil {
			return err
		}
		if err := s.draw(); err != nil {
			return err
		}
	}
	return nil
}

// draw writes the whole screen in one go, so that it does not flicker.
func (s *screen) draw() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	width, height, err := term.GetSize(int(s.file.Fd()))
	if err != nil {
		width, height = 0, 0
	}
	lines := watch.Live(s.selector, watch.ViewOf(s.observer), time.Now(), watch.Screen{Width: width, Height: height})
	_, err = s.file.WriteString(display.Frame(lines))
	return err
}
