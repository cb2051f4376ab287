// Package demo is "fitz demo", which runs and shows a fleet of workers that share their work
// through leases.
package demo

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	randv2 "math/rand/v2"
	"os"
	"strconv"
	"sync"
	"time"

	"github.com/alecthomas/kong"
	"golang.org/x/term"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/arg"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
	"github.com/fitzwire/fitz/tools/internal/cli/lease"
	"github.com/fitzwire/fitz/tools/internal/demo/balance"
	"github.com/fitzwire/fitz/tools/internal/demo/fleet"
)

// Command is "fitz demo".
type Command struct {
	Workers   int           `name:"workers" default:"${demo_workers}" placeholder:"N" help:"Workers to start, 0 to ${demo_workers_max} (default ${demo_workers}). With 0, only show an existing fleet."`
	Resources int           `name:"resources" default:"${demo_resources}" placeholder:"M" help:"Resources that the fleet shares, 1 to ${demo_resources_max} (default ${demo_resources}). All workers need the same number."`
	Round     time.Duration `name:"round" default:"${demo_round}" placeholder:"DURATION" help:"Interval between rebalancing rounds (default ${demo_round})."`
	TTL       time.Duration `name:"ttl" default:"${demo_ttl}" placeholder:"DURATION" help:"TTL of each lease, in whole seconds (default ${demo_ttl})."`
	Churn     time.Duration `name:"churn" default:"${demo_churn}" placeholder:"DURATION" help:"How often a worker joins, leaves or is killed (default ${demo_churn}). 0 disables this."`
	Worker    bool          `name:"worker" help:"Run as one worker of the fleet, without the view, until interrupted or killed."`
	Name      string        `name:"name" placeholder:"ID" help:"Name of that worker (default HOST-PID-RANDOM)."`
}

// Bounds of what one program runs.
const (
	demoWorkersMax   = 1000
	demoResourcesMax = 10_000
	demoRoundMin     = 100 * time.Millisecond
	demoRoundMax     = time.Hour
	demoChurn        = 12 * time.Second // time for three rounds to settle and to look at it
	demoLatest       = 12               // events on the screen
	demoSpreadEvery  = 500 * time.Millisecond
)

// Vars returns the values that the tags of the command's flags name.
func Vars() kong.Vars {
	return kong.Vars{
		"demo_workers": strconv.Itoa(fleet.DefaultWorkers), "demo_workers_max": strconv.Itoa(demoWorkersMax),
		"demo_resources": strconv.Itoa(fleet.DefaultResources), "demo_resources_max": strconv.Itoa(demoResourcesMax),
		"demo_round": fleet.DefaultRound.String(), "demo_ttl": fleet.DefaultTTL.String(), "demo_churn": demoChurn.String(),
	}
}

// Help is the long help text.
func (*Command) Help() string {
	return `Workers share the resources lease://demo/fleet/... by holding a lease for each. There is no leader: each worker observes the held leases,
releases those above its share, and acquires free ones. After a change the fleet settles within three rounds.

On a terminal the view is a live table. Otherwise each event is one line: joined, left, taken, moved, freed, stale, fresh.
"fitz demo --worker" in another terminal joins the fleet as a separate process. Stop it with kill -9 to see its leases move to the others.`
}

// Run shows or joins the fleet until interrupted.
func (c *Command) Run(a *cli.App) error {
	settings, err := c.settings(a)
	if err != nil {
		return err
	}
	err = a.Interruptible(func(ctx context.Context) error {
		if c.Worker {
			return c.work(ctx, a, settings)
		}
		return c.show(ctx, a, settings)
	})
	if f := (*cli.Failure)(nil); errors.As(err, &f) && f.Silent { // interrupted, which is how a demo ends
		return nil
	}
	return err
}

// settings checks everything that was asked for, before anything is sent.
func (c *Command) settings(a *cli.App) (fleet.Settings, error) {
	s := fleet.Settings{URL: a.URL, Round: c.Round, TTL: c.TTL, Rules: balance.Rules{BandPercent: fleet.DefaultBandPercent}, Random: random}
	switch {
	case c.Workers < 0 || c.Workers > demoWorkersMax:
		return s, cli.Usage("--workers must be 0 to %d", demoWorkersMax)
	case c.Resources < 1 || c.Resources > demoResourcesMax:
		return s, cli.Usage("--resources must be 1 to %d", demoResourcesMax)
	case c.Round < demoRoundMin || c.Round > demoRoundMax:
		return s, cli.Usage("--round must be %v to %v", demoRoundMin, demoRoundMax)
	case c.Churn < 0:
		return s, cli.Usage("--churn must not be negative")
	case len(c.Name) > bounds.LeaseOwnerBytesMax:
		return s, cli.Usage("--name is longer than %d bytes", bounds.LeaseOwnerBytesMax)
	case c.Name != "" && !c.Worker:
		return s, cli.Usage("--name requires --worker")
	}
	if c.Name != "" {
		if err := arg.CheckRoute(&route.Lease, fleet.PresenceRoute(c.Name)); err != nil {
			return s, err
		}
	}
	if err := lease.CheckTTL(c.TTL); err != nil {
		return s, err
	}
	s.Catalogue = fleet.Catalogue(c.Resources)
	var err error
	s.Options, err = a.Options()
	return s, err
}

// random is uniform in [0, 1).
func random() float64 { return randv2.Float64() }

// work is one worker.
func (c *Command) work(ctx context.Context, a *cli.App, s fleet.Settings) error {
	name := c.Name
	if name == "" {
		name = lease.DefaultOwner()
	}
	worker, err := fleet.Join(ctx, name, s)
	if err != nil {
		return err
	}
	defer worker.Leave()
	if err := a.Print(fmt.Sprintf("worker %s is process %d", name, os.Getpid())); err != nil {
		return err
	}
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-worker.Done():
		return worker.Err()
	}
}

// show runs the workers and shows the fleet.
func (c *Command) show(ctx context.Context, a *cli.App, s fleet.Settings) error {
	watcher, err := fitz.Connect(ctx, s.URL, s.Options...)
	if err != nil {
		return err
	}
	defer func() { _ = watcher.Close() }() // it holds nothing
	observer, err := watcher.Lease().Observe(fleet.Selector, &fitz.ObserveOptions{ExpectedTTL: s.TTL})
	if err != nil {
		return err
	}
	defer func() { _ = observer.Close() }()
	ctx, cancel := context.WithCancelCause(ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel(nil)
	stage := newStage(a, s.Catalogue)
	defer stage.close()
	part := func(f func(context.Context) error) {
		running.Go(func() {
			if err := f(ctx); err != nil {
				cancel(err)
			}
		})
	}
	part(func(ctx context.Context) error { return stage.follow(ctx, observer) })
	part(stage.refresh)
	if c.Workers > 0 {
		part((&troupe{settings: s, size: c.Workers, every: c.Churn, suffix: demoSuffix(), stage: stage, fail: cancel}).run)
	}
	<-ctx.Done()
	return context.Cause(ctx)
}

// demoSuffix ends the names of the workers of one program, which must not be those of another one.
func demoSuffix() string {
	var unique [2]byte
	_, _ = rand.Read(unique[:]) // never fails
	return hex.EncodeToString(unique[:])
}

// stage shows a fleet. It is safe for several goroutines.
type stage struct {
	app    *cli.App
	screen *os.File // nil: lines

	mu     sync.Mutex
	board  *fleet.Board
	latest []string // newest first
	spread string   // that was printed last
}

func newStage(a *cli.App, catalogue []string) *stage {
	s := &stage{app: a, board: fleet.NewBoard(catalogue)}
	if file, ok := a.Terminal(); ok && !a.JSON {
		s.screen = file
		_, _ = file.WriteString(display.HideCursor + display.ClearAll) // what fails here fails again when the screen is drawn
	}
	return s
}

// close gives the terminal back.
func (s *stage) close() {
	if s.screen != nil {
		_, _ = s.screen.WriteString("\r\n" + display.ShowCursor)
	}
}

// follow shows changes until ctx ends or the view fails.
func (s *stage) follow(ctx context.Context, observer *fitz.InventoryObserver) error {
	for change, err := range observer.Changes(ctx) {
		if err != nil {
			return err
		}
		if err := s.apply(change); err != nil {
			return err
		}
	}
	return nil
}

func (s *stage) apply(change fitz.InventoryChange) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, event := range s.board.Apply(change) {
		if err := s.tell(fleet.Line(event), event); err != nil {
			return err
		}
	}
	return s.draw()
}

// act announces what the demo does to the fleet.
func (s *stage) act(action, worker string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.tell(fmt.Sprintf("demo   %ss %s", action, worker), map[string]string{"event": "demo", "action": action, "worker": worker}); err != nil {
		return err
	}
	return s.draw()
}

// tell adds an event to the screen, or prints it. s.mu is held.
func (s *stage) tell(line string, object any) error {
	switch {
	case s.screen != nil:
		s.latest = append([]string{time.Now().Format(time.TimeOnly) + "  " + line}, s.latest[:min(len(s.latest), demoLatest-1)]...)
		return nil
	case s.app.JSON:
		return s.app.PrintJSON(s.app.Stdout, object)
	}
	return s.app.Print(line)
}

// draw draws the screen, if there is one. s.mu is held.
func (s *stage) draw() error {
	if s.screen == nil {
		return nil
	}
	width, height, err := term.GetSize(int(s.screen.Fd()))
	if err != nil {
		width, height = 0, 0
	}
	_, err = s.screen.WriteString(display.Frame(s.board.Live(s.latest, width, height)))
	return err
}

// refresh prints the spread whenever it is another one, or redraws the screen, until ctx ends.
func (s *stage) refresh(ctx context.Context) error {
	return cli.Every(ctx, demoSpreadEvery, s.showSpread)
}

func (s *stage) showSpread() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.screen != nil {
		return s.draw()
	}
	spread := s.board.Spread()
	if spread.String() == s.spread {
		return nil
	}
	s.spread = spread.String()
	return s.tell("spread "+s.spread, struct {
		Event string `json:"event"`
		fleet.Spread
	}{"spread", spread})
}

// troupe is the workers of one program, which come, go and are killed.
type troupe struct {
	settings fleet.Settings
	size     int
	every    time.Duration // 0: no worker comes or goes
	suffix   string
	stage    *stage
	fail     func(error)
	workers  []*fleet.Worker
	names    int
	watching sync.WaitGroup
}

// run starts the workers and changes them until ctx ends.
func (t *troupe) run(ctx context.Context) error {
	defer t.end()
	for range t.size {
		if err := t.join(ctx); err != nil {
			return err
		}
	}
	if t.every == 0 {
		<-ctx.Done()
		return nil
	}
	return cli.Every(ctx, t.every, func() error { return t.change(ctx) })
}

// birds begin the names of workers, so that they differ where a narrow column cuts them.
var birds = []string{"finch", "heron", "kite", "lark", "owl", "raven", "swift", "tern", "wren"}

// name returns the name of the nth worker, counted from 1.
func (t *troupe) name(n int) string {
	bird := birds[(n-1)%len(birds)]
	if round := (n - 1) / len(birds); round > 0 {
		bird += strconv.Itoa(round + 1)
	}
	return bird + "-" + t.suffix
}

func (t *troupe) join(ctx context.Context) error {
	t.names++
	worker, err := fleet.Join(ctx, t.name(t.names), t.settings)
	if err != nil {
		return err
	}
	t.workers = append(t.workers, worker)
	t.watching.Go(func() {
		<-worker.Done()
		if err := worker.Err(); err != nil {
			t.fail(err)
		}
	})
	return nil
}

// change lets one worker come, go or die. The number of workers stays near the one that was asked for.
func (t *troupe) change(ctx context.Context) error {
	if len(t.workers) < t.size || len(t.workers) == t.size && (t.size == 1 || random() < 0.5) {
		if err := t.stage.act("add", t.name(t.names+1)); err != nil {
			return err
		}
		return t.tryJoin(ctx)
	}
	i := int(random() * float64(len(t.workers)))
	worker := t.workers[i]
	t.workers = append(t.workers[:i], t.workers[i+1:]...)
	action, end := "remove", worker.Leave
	if random() < 0.5 {
		action, end = "kill", worker.Kill
	}
	if err := t.stage.act(action, worker.ID()); err != nil {
		return err
	}
	end()
	return nil
}

// tryJoin joins, and leaves it for the next time when the broker cannot be reached now.
func (t *troupe) tryJoin(ctx context.Context) error {
	err := t.join(ctx)
	if code := fitz.CodeOf(err); code == fitz.CodeConnRefused || code == fitz.CodeConnLost || code == fitz.CodeConnGoaway || code == fitz.CodeRequestTimeout {
		return nil
	}
	return err
}

// end lets all workers leave together.
func (t *troupe) end() {
	var leaving sync.WaitGroup
	for _, worker := range t.workers {
		leaving.Go(worker.Leave)
	}
	leaving.Wait()
	t.watching.Wait()
}
