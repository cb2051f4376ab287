package runner

import (
	"context"
	"slices"
	"sync"
	"time"
)

const (
	// passesPerGrowth is how many messages must pass for a shrunken window to grow by one. A server that stays at its
	// limit therefore turns away one send in nine.
	passesPerGrowth = 8
	// serverWaitMax limits the wait that a server can ask for, so that one wrong answer cannot stop a sink for days.
	serverWaitMax = time.Hour
)

// window limits the sends that run at a time. It shrinks while the server is busy, and grows while messages pass.
type window struct {
	most int

	mu        sync.Mutex
	size      int
	running   int
	waiting   []chan struct{} // each is closed when its send may start
	idle      chan struct{}   // if not nil, it is closed when no send runs
	passes    uint64
	calm      int    // passes since the window last changed
	firstBusy uint64 // the first message that was turned away since the last pass, or 0
	delay     backoff
	notBefore time.Time

	stalledSince time.Time       // when a busy server first left no send running, since the last pass
	tried        map[uint64]bool // the messages that have each prolonged that stall in the current round
}

func newWindow(most int) *window { return &window{most: most, size: most, tried: map[uint64]bool{}} }

// enter waits until a send may start, which must then call leave, pass or shrink.
func (w *window) enter(ctx context.Context) error {
	w.mu.Lock()
	if err := ctx.Err(); err != nil { // under the lock, so that no send starts after awaitIdle has returned
		w.mu.Unlock()
		return err
	}
	if w.hasRoom() { // then nothing waits
		w.running++
		w.mu.Unlock()
		return nil
	}
	admitted := make(chan struct{})
	w.waiting = append(w.waiting, admitted)
	w.mu.Unlock()
	select {
	case <-admitted:
		if ctx.Err() == nil {
			return nil
		}
	case <-ctx.Done():
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if i := slices.Index(w.waiting, admitted); i >= 0 {
		w.waiting = slices.Delete(w.waiting, i, i+1)
	} else {
		w.release()
	}
	return ctx.Err()
}

// leave ends a send that says nothing about the server's load.
func (w *window) leave() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.release()
}

// pass ends a send that the server has taken.
func (w *window) pass() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.passes++
	w.firstBusy, w.delay, w.stalledSince = 0, backoff{}, time.Time{}
	clear(w.tried)
	if w.calm++; w.calm >= passesPerGrowth {
		w.size, w.calm = min(w.size+1, w.most), 0
	}
	w.release()
}

// shrink ends a send that a busy server has turned away, and reports whether nothing is being sent for now. wait is
// what the server has asked for, or 0.
//
// The window becomes the sends that the server still works on, so none starts before one of them has ended. It shrinks
// by half at most, because few running sends say little about the server's limit. If none is left, all sends pause with
// backoff, but never for one message alone: that message may be the cause.
func (w *window) shrink(id uint64, wait time.Duration) (paused bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	others := w.running - 1
	w.size, w.calm = min(w.size, max(others, w.size/2, 1)), 0
	if w.firstBusy == 0 {
		w.firstBusy = id
	}
	if wait <= 0 && others == 0 && id != w.firstBusy {
		wait = w.delay.next()
	}
	w.pauseFor(min(wait, serverWaitMax))
	w.release()
	return wait > 0 || others == 0
}

// stall follows shrink, and reports whether the server will have worked on nothing for longer than heldWaitMax when the
// next send starts. All sends then pause, even for one message alone.
func (w *window) stall(id uint64) (long bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.running > 0 {
		return false
	}
	if w.stalledSince.IsZero() {
		w.stalledSince = time.Now()
	}
	if max(time.Since(w.stalledSince), w.notBefore.Sub(w.stalledSince)) <= heldWaitMax {
		return false
	}
	if w.notBefore.IsZero() {
		w.pauseFor(w.delay.next())
	}
	if w.tried[id] || len(w.tried) >= 2*w.most { // every message that a pump holds has had its turn
		clear(w.tried)
	}
	w.tried[id] = true
	return true
}

// hasTried reports whether a message has had its turn in a long stall.
func (w *window) hasTried(id uint64) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.tried[id]
}

// pauseFor lets no send start for at least wait.
func (w *window) pauseFor(wait time.Duration) {
	if until := time.Now().Add(wait); wait > 0 && until.After(w.notBefore) {
		if w.notBefore.IsZero() {
			time.AfterFunc(wait, w.resume)
		}
		w.notBefore = until
	}
}

// resume ends the pause, unless it has been extended.
func (w *window) resume() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if rest := time.Until(w.notBefore); rest > 0 {
		time.AfterFunc(rest, w.resume)
		return
	}
	w.notBefore = time.Time{}
	w.admit()
}

// pauses reports whether no send may start for now.
func (w *window) pauses() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return !w.notBefore.IsZero()
}

// sends returns how many sends are running.
func (w *window) sends() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.running
}

// passed returns how many messages have passed so far.
func (w *window) passed() uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.passes
}

// awaitIdle waits until no send runs, or ctx ends. One goroutine may call it at a time.
func (w *window) awaitIdle(ctx context.Context) {
	idle := make(chan struct{})
	w.mu.Lock()
	if w.running == 0 {
		close(idle)
	} else {
		w.idle = idle
	}
	w.mu.Unlock()
	select {
	case <-idle:
	case <-ctx.Done():
	}
}

func (w *window) release() {
	w.running--
	w.admit()
	if w.running == 0 && w.idle != nil {
		close(w.idle)
		w.idle = nil
	}
}

func (w *window) hasRoom() bool { return w.running < w.size && w.notBefore.IsZero() }

// admit starts waiting sends, the oldest first.
func (w *window) admit() {
	for len(w.waiting) > 0 && w.hasRoom() {
		close(w.waiting[0])
		w.waiting = w.waiting[1:]
		w.running++
	}
}
