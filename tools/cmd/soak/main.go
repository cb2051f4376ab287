//go:build unix

// Command soak keeps a fitzd process under load and faults, and fails when it grows, keeps something of its clients or gives a
// route to two of them. docs/development/testing-contract.md describes load, faults and verdict.
//
//	soak [--minutes M] [--sessions N] [--leases N] [--changes N] [--fault-every DURATION]
//
// fitzd must be in the folder of this program.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

// A plan is the load that was asked for.
type plan struct {
	duration, faultEvery      time.Duration
	sessions, leases, changes int
}

// period is the time in which each session makes its two changes.
func (p plan) period() time.Duration {
	return 2 * time.Second * time.Duration(p.sessions) / time.Duration(p.changes)
}

func (p plan) check() error {
	switch {
	case p.duration < time.Second || p.faultEvery <= 0 || p.sessions < 1 || p.changes < 1:
		return errors.New("every number must be above zero, and the run at least a second")
	case p.leases < p.sessions || p.leases%p.sessions != 0:
		return errors.New("--leases must be a multiple of --sessions")
	case p.period() <= 0 || p.period() > bounds.HeartbeatMs*time.Millisecond:
		return fmt.Errorf("--changes: a session would act every %v, and must once in each heartbeat", p.period())
	}
	return nil
}

func main() {
	var p plan
	minutes := flag.Float64("minutes", 30, "time under load")
	flag.IntVar(&p.sessions, "sessions", 2_000, "sessions")
	flag.IntVar(&p.leases, "leases", 100_000, "leases that are held and renewed")
	flag.IntVar(&p.changes, "changes", 5_000, "grants and releases a second")
	flag.DurationVar(&p.faultEvery, "fault-every", 3*time.Second, "time between faults")
	flag.Parse()
	p.duration = time.Duration(*minutes * float64(time.Minute))
	if err := p.check(); err != nil {
		fmt.Fprintln(os.Stderr, "soak:", err)
		os.Exit(2)
	}
	if err := run(p); err != nil {
		fmt.Fprintln(os.Stderr, "soak: failed:", err)
		os.Exit(1)
	}
	fmt.Println("soak: passed")
}

// A soak is what all sessions share.
type soak struct {
	plan
	broker          *broker
	ledger          *ledger
	faults          chan fault // for whichever sessions come next
	changed, struck atomic.Int64
}

func run(p plan) (err error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	b, err := startBroker(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, b.stop()) }()
	before, err := b.read(ctx)
	if err != nil {
		return err
	}
	s := &soak{plan: p, broker: b, ledger: newLedger(), faults: make(chan fault, max(1, p.sessions/100))}
	samples, err := s.load(ctx)
	if err != nil {
		return err
	}
	return errors.Join(judge(os.Stdout, p, samples), eventually(ctx, func() error {
		after, err := b.read(ctx)
		return errors.Join(err, leftovers(before, after))
	}))
}

// load runs sessions and faults, and returns when the last session has disconnected. The first error ends all.
func (s *soak) load(ctx context.Context) ([]sample, error) {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	for id := range s.sessions {
		running.Go(func() { fail(fmt.Errorf("session %d: %w", id, s.work(ctx, id))) })
	}
	if err := s.awaitLeases(ctx); err != nil {
		return nil, err
	}
	running.Go(func() { fail(s.disturb(ctx)) })
	return s.observe(ctx)
}

func (s *soak) awaitLeases(ctx context.Context) error {
	return eventually(ctx, func() error {
		m, err := s.broker.read(ctx)
		if err == nil && m[held] < float64(s.leases) {
			return fmt.Errorf("only %.0f leases were acquired", m[held])
		}
		return err
	})
}

func (s *soak) observe(ctx context.Context) (samples []sample, err error) {
	const wanted, printEvery = 300, 10
	fmt.Println("    time  sessions    leases  goroutines  heap goal MB     changes  sessions hit")
	for began := time.Now(); time.Since(began) < s.duration; {
		if err := sleep(ctx, s.duration/wanted); err != nil {
			return nil, err
		}
		m, err := s.broker.read(ctx)
		if err != nil {
			return nil, err
		}
		m[changed], m[struck] = float64(s.changed.Load()), float64(s.struck.Load())
		samples = append(samples, sample{time.Since(began), m})
		if len(samples)%printEvery == 0 {
			fmt.Printf("%8v %9.0f %9.0f %11.0f %13.1f %11.0f %13.0f\n",
				time.Since(began).Round(time.Second), m[sessions], m[held], m[goroutines], m[heap]/1e6, m[changed], m[struck])
		}
	}
	return samples, nil
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return context.Cause(ctx)
}

// patience is beyond every time for which the broker may keep a session or let it wait.
const patience = 3 * bounds.SessionIdleMs * time.Millisecond

// eventually polls until f succeeds, or returns its last error.
func eventually(ctx context.Context, f func() error) error {
	for began := time.Now(); ; {
		if err := f(); err == nil || time.Since(began) > patience {
			return err
		}
		if err := sleep(ctx, 200*time.Millisecond); err != nil {
			return err
		}
	}
}
