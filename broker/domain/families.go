package domain

import (
	"context"
	"maps"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// Family is a pointer to the state of a domain in one family. Its methods are called with the lock of its mailbox.
type Family interface {
	comparable
	// Paused reports whether commands must wait until more was served.
	Paused() bool
	// Due returns when there is something to serve: 0 for unfinished work, clock.Never for nothing.
	Due() clock.Instant
	// EndLost ends the registrations of which the session has lost pushes (W-82).
	EndLost(s peer.Session)
}

// Options are what Families need.
type Options[F Family] struct {
	Limits   *bounds.Limits
	Clock    clock.Clock
	Patience time.Duration                        // how long a command may wait for its turn (E-10, E-11)
	New      func(number uint32, b *Mailbox[F]) F // makes the state of a family at its first command
	Serve    func(b *Mailbox[F])                  // does a bounded part of what is due, with the lock
	Sealed   func(number uint32) bool             // reports whether a family is being stopped or loaded; may be nil
}

// Families are the mailboxes of a domain. They are safe for concurrent use and start no goroutine: Run is the only one they need.
type Families[F Family] struct {
	options   Options[F]
	listing   chan struct{} // held while an admin listing runs
	stopped   atomic.Bool
	mailboxes atomic.Pointer[map[uint32]*Mailbox[F]] // replaced under mu when a family appears

	mu    sync.Mutex
	turns Queue[*Mailbox[F]] // that ask to be served
	given uint64             // turns that were ever asked for
	wake  chan struct{}      // something was added to turns
}

// NewFamilies returns families of which none has been used.
func NewFamilies[F Family](o Options[F]) *Families[F] {
	d := &Families[F]{options: o, listing: make(chan struct{}, 1), wake: make(chan struct{}, 1)}
	d.mailboxes.Store(&map[uint32]*Mailbox[F]{})
	return d
}

// Find returns the mailbox of a family, nil when it has not been used.
func (d *Families[F]) Find(number uint32) *Mailbox[F] { return (*d.mailboxes.Load())[number] }

// Mailbox returns the mailbox of a family. Families are those of the configuration, at most families_max.
func (d *Families[F]) Mailbox(number uint32) *Mailbox[F] {
	if b := d.Find(number); b != nil {
		return b
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if b := d.Find(number); b != nil {
		return b
	}
	b := &Mailbox[F]{families: d, number: number, armed: clock.Never}
	b.resumed.L, b.admission.L = b, b
	if !d.Stopped() {
		b.Family = d.options.New(number, b)
	}
	grown := maps.Clone(*d.mailboxes.Load())
	grown[number] = b
	d.mailboxes.Store(&grown)
	return b
}

// With calls work with the lock of a family, which it creates if necessary. Like Mailbox.Do it is never rejected.
func (d *Families[F]) With(number uint32, work func(F)) {
	b := d.Mailbox(number)
	b.Do(func() { work(b.Family) })
}

// All yields the mailbox of every family that has state, by number, and holds its lock meanwhile.
func (d *Families[F]) All(yield func(uint32, *Mailbox[F]) bool) {
	d.mu.Lock()
	known := *d.mailboxes.Load()
	d.mu.Unlock()
	for _, number := range slices.Sorted(maps.Keys(known)) {
		b := known[number]
		b.Lock()
		more := b.stopped() || yield(number, b)
		b.Unlock()
		if !more {
			return
		}
	}
}

// giveTurn makes Run serve the mailbox.
func (d *Families[F]) giveTurn(b *Mailbox[F]) {
	d.mu.Lock()
	if !b.inTurn {
		b.inTurn = true
		d.turns.Push(b)
		d.given++
	}
	d.mu.Unlock()
	select {
	case d.wake <- struct{}{}:
	default: // Run has been woken already and not looked yet
	}
}

// ServeTurn serves one mailbox that asked for it. False: none did.
func (d *Families[F]) ServeTurn() bool {
	d.mu.Lock()
	if d.turns.Len() == 0 {
		d.mu.Unlock()
		return false
	}
	b := d.turns.Pop()
	b.inTurn = false
	d.mu.Unlock()
	b.Serve()
	return true
}

// Run is part of Domain. Outbound writers get the processor between two turns (L-18).
func (d *Families[F]) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-d.wake:
		}
		for ctx.Err() == nil && d.ServeTurn() {
			runtime.Gosched()
		}
	}
}

// EndRegistrations is part of Domain.
func (d *Families[F]) EndRegistrations(s peer.Session) {
	b := d.Find(s.Family())
	if b == nil {
		return
	}
	d.mu.Lock()
	b.losers = append(b.losers, s)
	d.mu.Unlock()
	d.giveTurn(b)
}

// Idle is part of Domain.
func (d *Families[F]) Idle() (mark uint64, idle bool) {
	d.mu.Lock()
	mark, idle = d.given, d.turns.Len() == 0
	d.mu.Unlock()
	for _, b := range d.All {
		mark += b.turns
		idle = idle && b.Waiting() == 0 && b.outside.Load() == 0 && b.Family.Due() > d.options.Clock.Now()
	}
	return mark, idle
}

// StopAll calls end for every family and drops its state. Commands that wait, and all later ones, are not accepted (E-12). A domain
// that calls it must expect a Family of nil behind Lock and Yield.
func (d *Families[F]) StopAll(end func(F)) {
	d.stopped.Store(true)
	var none F
	for _, b := range d.All {
		end(b.Family)
		b.Family = none
		if b.timer != nil {
			b.timer.Stop()
		}
		b.resumed.Broadcast()
	}
}

// Stopped reports whether StopAll was called.
func (d *Families[F]) Stopped() bool { return d.stopped.Load() }
