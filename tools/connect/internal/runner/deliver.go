package runner

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

const (
	// strikesMax is how often the server may be unavailable for one message, each time after other messages have
	// passed, until that counts as a failure of the message.
	strikesMax = 5
	// turnPatience is how long a message for which the server is unavailable holds up those of its order key. A short
	// outage keeps the order, and afterwards the next message shows whether this one is the cause.
	turnPatience = 30 * time.Second
	// slotPatience is how long such a message is held while no other passes. All held messages may be at fault.
	slotPatience = 2 * turnPatience
	// heldWaitMax is the longest wait for which a pump keeps its messages. In the queue they can expire or be cancelled,
	// and a crash of the runner costs them no attempt.
	heldWaitMax = 5 * time.Second
	// headStart lets other messages go before those that a stalled server has turned away. Each new pump gets the same
	// messages in the same order, and the first of them may be the cause.
	headStart = 20 * time.Millisecond
	// denialsMax is how many probes in a row try the same message, which may itself be the cause of their denial.
	denialsMax = 3
)

// result is what has become of a message that a pump tried to send.
type result int

const (
	taken     result = iota // by the server
	failed                  // for a reason of its own: it uses an attempt, or becomes a dead letter
	postponed               // it goes last without using an attempt, so that another message can show whether the server works
	unsent                  // the pump has halted, and the server does not have the message
	unknown                 // the pump has halted, and the server may have the message
)

// deliver sends a message when its turn has begun, and repeats it while the server is busy. It is the one place that
// decides whether a failure is that of the message or that of the server.
func (p *sinkPump) deliver(ctx context.Context, id uint64, m kind.Message, turn <-chan struct{}) (result, error) {
	p.await(turn)
	if p.peer.hasTried(id) {
		pause(p.sending, headStart)
	}
	var delay backoff
	for tries := (tries{passed: p.peer.passed()}); p.enterWindow(); delay.wait(p.sending) {
		if ctx.Err() != nil { // its reservation is lost, so another handler may be sending it
			p.peer.leave()
			break
		}
		sending, cancel := context.WithTimeout(ctx, foreignTimeout+p.def.Patience())
		err := p.sink.Send(sending, m)
		cancel()
		if err == nil {
			p.accept(id)
			return taken, nil
		}
		// A halt would start no send until the longest one has ended, which a patient sink cannot afford.
		if p.def.SendsIndependently() && ctx.Err() != nil { // the job is cancelled, which says nothing about the server
			p.peer.leave()
			return unknown, err
		}
		if p.def.Patience() > 0 && kind.IsGone(err) && p.peer.sends() > 1 { // the server still works on others
			err = kind.Busy(err, 0)
		}
		if !tries.busy(err, p.peer.passed()) {
			defer p.peer.leave() // after any halt, so that no further send starts
			return p.judge(id, err), err
		}
		p.noteRetry(err)
		p.slowDown(id, err)
		switch unavailable := tries.unavailableFor(); {
		case unavailable > slotPatience && tries.strikes == 0:
			return postponed, err
		case unavailable > turnPatience:
			m.Placed()
		}
	}
	return unsent, nil
}

// slowDown ends a send that a busy server has turned away. Before a long wait it halts the pump, which returns its
// messages to the queue.
func (p *sinkPump) slowDown(id uint64, err error) {
	paused := p.peer.shrink(id, kind.WaitOf(err))
	// The message may have caused an outage or a timeout, and a new pump would forget its tries.
	blameless := !errors.Is(err, kind.ErrUnavailable) && !errors.Is(err, kind.ErrOverdue)
	stalled := !p.once && blameless && p.peer.stall(id)
	if paused || stalled {
		p.notePause(id, err)
	}
	if stalled || !p.once && kind.WaitOf(err) > heldWaitMax {
		p.halt(errRestart)
	}
}

// await returns when an event has happened or the pump has halted.
func (p *sinkPump) await(event <-chan struct{}) {
	select {
	case <-event: // without the lock of the channel that all handlers share
		return
	default:
	}
	select {
	case <-event:
	case <-p.sending.Done():
	}
}

// tries is what the failed sends of one delivery have shown.
type tries struct {
	passed           uint64 // messages, as of the last strike
	strikes          int
	overdue          int
	unavailableSince time.Time
}

// busy notes a failed send, and reports whether it counts as that of a busy server. passed is how many other messages
// have passed so far.
func (t *tries) busy(err error, passed uint64) bool {
	switch {
	case errors.Is(err, kind.ErrOverdue):
		t.overdue++
		return t.overdue == 1
	case errors.Is(err, kind.ErrUnavailable):
		if t.unavailableSince.IsZero() {
			t.unavailableSince = time.Now()
		}
		if passed > t.passed {
			t.strikes, t.passed = t.strikes+1, passed
		}
		return t.strikes < strikesMax
	}
	return errors.Is(err, kind.ErrBusy)
}

func (t *tries) unavailableFor() time.Duration {
	if t.unavailableSince.IsZero() {
		return 0
	}
	return time.Since(t.unavailableSince)
}

// enterWindow waits until another send may start, and returns false if the pump halts first.
func (p *sinkPump) enterWindow() bool {
	if p.peer.enter(p.sending) != nil {
		return false
	}
	if p.connected() {
		return true
	}
	p.peer.leave()
	return false
}

// connected reports whether the pump may still send. It halts the pump if the connection has just ended.
func (p *sinkPump) connected() bool {
	if life := p.sink.Life(); life.Err() != nil {
		p.haltFor(context.Cause(life))
	}
	return p.sending.Err() == nil
}

// haltFor halts the pump for a failure of the server. After a denial, the next pump is a probe.
func (p *sinkPump) haltFor(err error) {
	if errors.Is(err, kind.ErrDenied) {
		err = p.peer.reject(fmt.Errorf("the server rejects every message: %w", err))
	}
	p.halt(err)
}

// accept ends a send that the server has taken.
func (p *sinkPump) accept(id uint64) {
	if p.probed != nil {
		p.halt(errRestart)
	}
	p.peer.accept(id)
	p.peer.pass()
	p.noteMoved()
}

// judge returns what a failed send means for its message, and halts the pump if the server is the cause.
func (p *sinkPump) judge(id uint64, err error) result {
	switch {
	case errors.Is(err, kind.ErrDenied) && p.peer.deniesOnly(id) && p.peer.blame(id):
		return failed
	case errors.Is(err, kind.ErrDenied):
		p.haltFor(err)
		if p.probed != nil && p.peer.deny(id)%denialsMax == 0 {
			return postponed
		}
		return unsent
	case !errors.Is(err, kind.ErrRejected) && !errors.Is(err, kind.ErrRetry) && !errors.Is(err, kind.ErrUnavailable):
		if p.once && !p.peer.blame(id) { // each further connection would cost another window
			err = kind.Deny(err)
		}
		p.haltFor(err)
		return unknown
	case p.probed == nil && p.peer.blame(id):
		p.clearBusy() // the message was the cause, and the queue may have no other that could pass
		return failed
	}
	why := p.peer.reject(kind.Deny(fmt.Errorf("more than %d %w (limits.failures): %w", p.def.Failures, errFailures, err)))
	if p.probed == nil {
		p.halt(why)
		return unsent
	}
	// A permanent error speaks of its message, so the probe tries up to a window of them. Any other is more likely an
	// outage, during which each message that is moved to the end disturbs the order.
	if p.probed[id] = true; len(p.probed) == p.def.InFlight || !errors.Is(err, kind.ErrRejected) {
		p.halt(why)
	}
	return postponed
}
