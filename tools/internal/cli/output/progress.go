package output

import (
	"context"
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/term"

	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
)

const (
	progressEvery = 200 * time.Millisecond // so a quick transfer shows nothing
	progressCells = 24
)

// Progress counts the bytes that are written to it, and shows them if standard error is a terminal.
type Progress struct {
	bytes atomic.Uint64
	// Stop removes the progress bar. It may be called repeatedly.
	Stop func()
}

// StartProgress starts to show a transfer of total bytes, or of an unknown size if total is 0. The
// caller calls Stop.
func StartProgress(a *cli.App, verb string, total uint64) *Progress {
	p := &Progress{Stop: func() {}}
	file, ok := a.Stderr.(*os.File)
	if !ok || !term.IsTerminal(int(file.Fd())) {
		return p
	}
	ctx, cancel := context.WithCancel(context.Background())
	var drawing sync.WaitGroup
	p.Stop = func() {
		cancel()
		drawing.Wait()
	}
	drawing.Go(func() {
		started, drawn := time.Now(), false
		_ = cli.Every(ctx, progressEvery, func() error { // a terminal that is gone does not fail the transfer
			line := progressLine(verb, p.bytes.Load(), total, time.Since(started))
			if width, _, err := term.GetSize(int(file.Fd())); err == nil && width > 1 {
				line = line[:min(len(line), width-1)] // a line that wraps cannot be overwritten
			}
			drawn = true
			_, err := file.WriteString("\r" + line + display.ClearLine)
			return err
		})
		if drawn {
			_, _ = file.WriteString("\r" + display.ClearLine)
		}
	})
	return p
}

// Write implements io.Writer.
func (p *Progress) Write(data []byte) (int, error) {
	p.bytes.Add(uint64(len(data)))
	return len(data), nil
}

func progressLine(verb string, done, total uint64, elapsed time.Duration) string {
	rate := display.Size(uint64(float64(done)/elapsed.Seconds())) + "/s"
	if total == 0 {
		return fmt.Sprintf("%s %s, %s", verb, display.Size(done), rate)
	}
	share := min(float64(done)/float64(total), 1) // a file may grow while it is read
	bar := strings.Repeat("#", int(share*progressCells))
	return fmt.Sprintf("%s [%-*s] %3d%% of %s, %s", verb, progressCells, bar, int(share*100), display.Size(total), rate)
}
