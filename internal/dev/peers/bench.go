package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"sync/atomic"
	"time"
)

const (
	answerTimeout   = time.Minute      // after the end of a round
	benchTimeout    = 15 * time.Minute // ends the servers, and so every read of a setup that hangs
	gigabyteTimeout = 5 * time.Minute  // is added to that for each of --gigabytes
	buildTimeout    = time.Hour        // of a client program, which may have only one core
	tempPrefix      = "fitz-peers-"
)

// A setup starts a server and connects its clients.
type setup func(*bench) (*load, error)

// A loader connects the clients of a server.
type loader = func(*bench, *server) (*load, error)

// A step sends some requests, verifies all that comes of them, and returns the number of operations.
type step func() (int, error)

// A load is one side of a row.
type load struct {
	server *server       // nil for a library
	client *server       // a program that the steps drive, or nil
	refill func() error  // if not nil, stores the work of the next round
	once   bool          // a round runs each step once, however long that takes
	adapts bool          // refill sizes the work by the last round, so a round shorter than least is run again
	steps  []step        // each is repeated in a goroutine of its own
	lead   time.Duration // of load before each round, to reach a steady state
	least  time.Duration // of a round
	drain  func() error  // if not nil, waits for the work that a round has left in the server
	delays *delays       // if not nil, one step notes here what is timed, in place of the time of whole steps
}

// delays are the nanoseconds of operations.
type delays []float64

func (d *delays) note(took time.Duration) { *d = append(*d, float64(took)) }

func serial(s *server, one step) *load { return &load{server: s, steps: []step{one}} }

// oneStep returns a load whose round is one long step.
func oneStep(s *server, one step) *load { return &load{server: s, steps: []step{one}, once: true} }

// span returns for how long the steps are repeated, when a round is to take d.
func (l *load) span(d time.Duration) time.Duration {
	if l.once {
		return 0
	}
	return max(d, l.least)
}

// clocks counts the CPU time of a client program as the client's.
func (l *load) clocks() (clocks, error) {
	c, err := readClocks(l.server)
	if err != nil || l.client == nil {
		return c, err
	}
	program, err := cpuTime(l.client.pid)
	c.client += program
	return c, err
}

// A bench owns the servers and connections of one row.
type bench struct {
	*options
	ctx      context.Context
	watchdog *time.Timer // cancels ctx at the deadline
	deadline time.Time   // of the row
	dir      string
	cleanups []func()
	broker   string            // the fitzd to start; empty for the embedded broker, which answers commands
	versions map[string]string // of the run; a setup adds those of the programs that it starts
}

func withBench(ctx context.Context, o *options, f func(*bench) error) error {
	dir, err := os.MkdirTemp("", tempPrefix)
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	b := &bench{options: o, ctx: ctx, dir: dir, deadline: time.Now().Add(o.rowTimeout())}
	b.watchdog = time.AfterFunc(o.rowTimeout(), func() { stop(fmt.Errorf("not finished after %v", o.rowTimeout())) })
	defer b.watchdog.Stop()
	runtime.GC() // the garbage of the row before is not a cost of this one
	if err = f(b); err != nil && ctx.Err() != nil {
		err = context.Cause(ctx) // in place of the closed connection or killed process that follows from it
	}
	for _, cleanup := range slices.Backward(b.cleanups) {
		cleanup()
	}
	return errors.Join(err, os.RemoveAll(dir))
}

func (o *options) rowTimeout() time.Duration {
	return benchTimeout + time.Duration(o.gigabytes*float64(gigabyteTimeout))
}

// build runs a build under a timeout of its own, and extends the row's deadline by the time that it took.
func (b *bench) build(run func(context.Context) error) error {
	b.watchdog.Stop()
	left := time.Until(b.deadline)
	defer func() {
		b.deadline = time.Now().Add(left)
		b.watchdog.Reset(left)
	}()
	ctx, stop := context.WithTimeoutCause(b.ctx, buildTimeout, fmt.Errorf("a build has not finished after %v", buildTimeout))
	defer stop()
	err := run(ctx)
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

func (b *bench) cleanup(f func()) { b.cleanups = append(b.cleanups, f) }

// times returns a multiple of the usual round.
func (b *bench) times(factor float64) time.Duration { return time.Duration(factor * float64(b.round)) }

// turn measures one round, and leaves the core of the servers free for the next side.
func (b *bench) turn(l *load, c claim) (round, error) {
	for {
		r, err := b.attempt(l, c)
		if err != nil || !l.adapts || r.Wall >= l.least {
			return r, err
		}
	}
}

func (b *bench) attempt(l *load, c claim) (round, error) {
	if err := b.leadIn(l); err != nil {
		return round{}, err
	}
	r, err := b.measure(l, c)
	if err != nil {
		return round{}, err
	}
	var delay time.Duration
	if c.Durable {
		delay = min(compactionDelay, r.Wall)
	}
	r.deferred, err = l.settle(delay)
	return r, err
}

// settle waits for the work that a round has left in the server, and returns the CPU time that it took.
func (l *load) settle(delay time.Duration) (time.Duration, error) {
	before, err := readClocks(l.server)
	if err == nil && l.drain != nil {
		err = l.drain()
	}
	if err == nil {
		err = l.server.awaitIdleAfter(delay)
	}
	if err != nil {
		return 0, err
	}
	after, err := readClocks(l.server)
	return after.server - before.server, err
}

// leadIn prepares a round, outside its clock.
func (b *bench) leadIn(l *load) (err error) {
	if l.refill != nil {
		if err := l.refill(); err != nil {
			return err
		}
		return l.server.awaitIdle()
	}
	if l.lead > 0 {
		_, err = drive(b.ctx, l.steps, l.lead, false)
	}
	return err
}

func (b *bench) measure(l *load, c claim) (round, error) {
	before, err := l.clocks()
	if err != nil {
		return round{}, err
	}
	if l.delays != nil {
		*l.delays = nil
	}
	timed := c.Timed && !c.CPU && l.delays == nil
	t, err := drive(b.ctx, l.steps, l.span(b.round), timed)
	if err != nil {
		return round{}, err
	}
	after, err := l.clocks()
	r := round{Operations: t.operations, Wall: after.wall.Sub(before.wall), Server: after.server - before.server, Client: after.client - before.client}
	r.Figure = float64(r.Operations) / r.Wall.Seconds()
	if timed {
		r.Figure = c.time(t.times)
	}
	if l.delays != nil {
		r.Figure = c.time(*l.delays)
	}
	return r, err
}

type tally struct {
	operations int
	times      []float64 // nanoseconds for an operation, of each step
}

// drive repeats every step for the time d, and at least once.
func drive(ctx context.Context, steps []step, d time.Duration, timed bool) (sum tally, err error) {
	var over atomic.Bool
	over.Store(d == 0)
	defer over.Store(true)
	defer time.AfterFunc(d, func() { over.Store(true) }).Stop()
	tallies, ended := make([]tally, len(steps)), make(chan error, len(steps))
	for i, s := range steps {
		go func() { ended <- tallies[i].repeat(s, &over, timed) }()
	}
	ctx, stop := context.WithTimeoutCause(ctx, d+answerTimeout, errors.New("a reply or a delivery is missing"))
	defer stop()
	if err := collect(ctx, ended, len(steps)); err != nil {
		return sum, err
	}
	for _, t := range tallies {
		sum.operations += t.operations
		sum.times = append(sum.times, t.times...)
	}
	return sum, nil
}

func (t *tally) repeat(s step, over *atomic.Bool, timed bool) error {
	for more := true; more; more = !over.Load() {
		var began time.Time
		if timed {
			began = time.Now()
		}
		n, err := s()
		if err != nil {
			return err
		}
		if timed {
			t.times = append(t.times, float64(time.Since(began))/float64(n))
		}
		t.operations += n
	}
	return nil
}

// collect waits for n outcomes, or for the first that is an error.
func collect(ctx context.Context, outcomes <-chan error, n int) error {
	for range n {
		select {
		case err := <-outcomes:
			if err != nil {
				return err
			}
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

// burst is the window of every fan-out: the next messages are sent when each receiver has all of these.
const burst = 64

// fanOut returns a step that calls send for one burst and waits until every receiver has taken it. A receiver reads and verifies
// one message.
func (b *bench) fanOut(send func() error, receivers []func() error) step {
	taken := make(chan error, 2*len(receivers)) // room for a burst and for the end of the connection
	for _, receive := range receivers {
		go func() {
			for err := error(nil); err == nil; taken <- err {
				for i := 0; i < burst && err == nil; i++ {
					err = receive()
				}
			}
		}()
	}
	return func() (int, error) {
		if err := send(); err != nil {
			return 0, err
		}
		return burst * len(receivers), collect(b.ctx, taken, len(receivers))
	}
}

// many returns what f makes of 0 to n-1.
func many[T any](n int, f func(int) (T, error)) (all []T, err error) {
	all = make([]T, n)
	for i := range all {
		if all[i], err = f(i); err != nil {
			return nil, err
		}
	}
	return all, nil
}
