package domain

import (
	"sync"
	"sync/atomic"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/peer"
)

// CommandOverhead is charged for each command that waits, on top of its bytes (domain_mailbox_bytes_max).
const CommandOverhead = 256

// TextNotAccepted is the message of a command that Enter refuses.
const TextNotAccepted = "family mailbox full"

// Mailbox serialises the commands of one family (L-06). A command executes on the goroutine of its session while that holds the
// lock; the ones that wait for it are the mailbox, bounded in number and bytes. What is never refused calls Lock instead of Enter.
type Mailbox[F Family] struct {
	families *Families[F]
	number   uint32
	waiting  atomic.Int64  // commands
	bytes    atomic.Int64  // of them, and what Charge adds
	arrived  atomic.Uint64 // commands that ever waited for the lock
	outside  atomic.Int64  // turns whose functions of Then have not all returned

	sync.Mutex
	Family    F         // nil after StopAll
	admitted  uint64    // those of arrived that got the lock
	admission sync.Cond // admitted has grown
	resumed   sync.Cond // the family is not paused any more, or a deadline passed
	timer     clock.Timer
	armed     clock.Instant // when timer calls at the latest, clock.Never when it is not set
	then      []func()      // of this turn
	turns     uint64        // that have ended
	unloaded  bool

	// Under the lock of families.
	inTurn bool           // it asks to be served
	losers []peer.Session // that have lost pushes
}

func (b *Mailbox[F]) stopped() bool {
	var none F
	return b.Family == none
}

// Waiting returns the number of commands that wait for their turn.
func (b *Mailbox[F]) Waiting() int64 { return b.waiting.Load() }

// Arrived returns how many commands have ever waited for the lock.
func (b *Mailbox[F]) Arrived() uint64 { return b.arrived.Load() }

// Bytes returns what counts for domain_mailbox_bytes_max.
func (b *Mailbox[F]) Bytes() int64 { return b.bytes.Load() }

// Charge counts bytes that a command leaves behind for domain_mailbox_bytes_max. A negative number takes them off again.
func (b *Mailbox[F]) Charge(bytes int64) { b.bytes.Add(bytes) }

// Enter waits for the turn of a command of that many bytes. True: the caller holds the lock and must call Leave. False: the
// mailbox is full, the command's deadline passed before it started (E-10), or the domain was stopped (E-12). came is when the
// command came. now is read under the lock, so that it never goes back from one command to the next.
func (b *Mailbox[F]) Enter(bytes int) (came, now clock.Instant, ok bool) {
	o := &b.families.options
	if b.TryLock() {
		if !b.stopped() && !b.Family.Paused() {
			now = o.Clock.Now()
			return now, now, true
		}
		b.Unlock()
	}
	came = o.Clock.Now()
	charge := int64(bytes) + CommandOverhead
	waiting, waitingBytes := b.waiting.Add(1), b.bytes.Add(charge)
	defer func() {
		b.waiting.Add(-1)
		b.bytes.Add(-charge)
	}()
	if waiting > o.Limits.DomainMailboxMax || waitingBytes > o.Limits.DomainMailboxBytesMax {
		return came, came, false
	}
	b.arrived.Add(1)
	b.Lock()
	b.admitted++
	b.admission.Broadcast()
	b.awaitResume(came.Add(o.Patience))
	now = o.Clock.Now()
	if b.stopped() || b.Family.Paused() || now.Sub(came) > o.Patience {
		b.Unlock()
		return came, now, false
	}
	return came, now, true
}

// awaitResume waits while the family is paused, until the deadline has passed. The caller holds the lock.
func (b *Mailbox[F]) awaitResume(deadline clock.Instant) {
	if b.stopped() || !b.Family.Paused() {
		return
	}
	c := b.families.options.Clock
	timer := clock.At(c, deadline.Add(1), func() {
		b.Lock()
		defer b.Unlock()
		b.resumed.Broadcast()
	})
	defer timer.Stop()
	for !b.stopped() && b.Family.Paused() && c.Now() <= deadline {
		b.resumed.Wait()
	}
}

// Yield lets the commands execute that wait for their turn. The caller holds the lock before and after. To unlock and lock again would
// not do: a goroutine that runs takes a mutex before one that must wake up.
func (b *Mailbox[F]) Yield() {
	for arrived := b.Arrived(); b.admitted < arrived; {
		b.admission.Wait()
	}
}

// Leave ends a turn, and sees to it that what it left behind is served.
func (b *Mailbox[F]) Leave() { b.runThen(b.unlock()) }

// Accepting is part of Lock.
func (b *Mailbox[F]) Accepting() bool { return !b.stopped() && !b.Family.Paused() }

// Release is part of Lock.
func (b *Mailbox[F]) Release() (then func()) {
	functions := b.unlock()
	if functions == nil {
		return doNothing // a closure would allocate
	}
	return func() { b.runThen(functions) }
}

func doNothing() {}

// unlock ends a turn, and returns its functions of Then for runThen.
func (b *Mailbox[F]) unlock() (then []func()) {
	b.turns++
	if !b.stopped() {
		if b.Waiting() > 0 && !b.Family.Paused() {
			b.resumed.Broadcast()
		}
		b.schedule()
	}
	if then = b.then; then != nil {
		b.then = nil
		b.outside.Add(1)
	}
	b.Unlock()
	return then
}

func (b *Mailbox[F]) runThen(then []func()) {
	if then == nil {
		return
	}
	defer b.outside.Add(-1)
	for _, f := range then {
		f()
	}
}

// Turn returns the number of the present turn, counted from 1.
func (b *Mailbox[F]) Turn() uint64 { return b.turns + 1 }

// Then lets Leave call f without the lock: f may read from the store.
func (b *Mailbox[F]) Then(f func()) {
	if b.then == nil {
		b.then = make([]func(), 0, 4) // a commit adds one for each of its locks
	}
	b.then = append(b.then, f)
}

// Do runs f in a turn that is never refused.
func (b *Mailbox[F]) Do(f func()) {
	b.Lock()
	defer b.Leave()
	f()
}

// Wake asks for a turn without taking the lock, so another domain may call it under its own.
func (b *Mailbox[F]) Wake() { b.families.giveTurn(b) }

// schedule asks for the next turn. An idle family asks for none.
func (b *Mailbox[F]) schedule() {
	next := b.Family.Due()
	if next >= b.armed || b.halted() {
		return
	}
	c := b.families.options.Clock
	if next <= c.Now() {
		b.families.giveTurn(b)
		return
	}
	b.armed = next
	if b.timer == nil {
		b.timer = clock.At(c, next, func() { b.families.giveTurn(b) })
	} else {
		clock.ResetAt(c, b.timer, next)
	}
}

// Serve is one turn without a command: it ends the registrations that have lost pushes and serves a part of what is due.
func (b *Mailbox[F]) Serve() {
	b.Lock()
	defer b.Leave()
	b.Yield()
	b.families.mu.Lock()
	losers := b.losers
	b.losers = nil
	b.families.mu.Unlock()
	if b.stopped() || b.halted() {
		return
	}
	for _, s := range losers {
		b.Family.EndLost(s)
	}
	b.families.options.Serve(b)
	b.armed = clock.Never
}
