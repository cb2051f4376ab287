package families

import (
	"errors"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/store"
)

var errStopping = errors.New("the broker is stopping; repeat the command when it runs again")

// Start excludes the families that the start has not loaded. It precedes the first session, and returns a task that removes the
// imports which a crash has interrupted.
func (m *Manager) Start() (recoverImports func()) {
	var interrupted []uint32
	for family, state := range m.Store.FamilyStates() {
		if state.Serves() {
			continue
		}
		m.exclude(family)
		if state.Frozen {
			m.Log.Warn("a family is frozen", "family", family)
		}
		if state.Importing && m.claim(family) {
			interrupted = append(interrupted, family)
		}
	}
	return func() {
		for _, family := range interrupted {
			m.recoverImport(family)
		}
	}
}

// workPoll is the time between two looks at work without the family lock, which is about one read of the store.
const workPoll = time.Millisecond

// stop sends a family's clients away and unloads it. It may be repeated.
func (m *Manager) stop(family uint32) error {
	awaitRequests := m.exclude(family)
	m.Drain(family)
	if m.Sessions.Evict(m.Running, family) != nil || !m.sleepUntil(m.LeasesEnd(family)) {
		return errStopping
	}
	awaitRequests()
	m.Store.For(family).Seal(true)
	for _, d := range m.Domains {
		for d.Working(family) {
			time.Sleep(workPoll)
		}
	}
	if err := m.Store.Flush(); err != nil { // which runs the last callbacks
		return err
	}
	m.unload(family)
	return nil
}

func (m *Manager) unload(family uint32) {
	for _, d := range m.Domains {
		d.Unload(family)
	}
}

// start stores the state of a stopped family, and lets it serve if the state allows that. The family is loaded first, so that rows
// which cannot be loaded never keep the whole broker from starting.
func (m *Manager) start(family uint32, state store.FamilyState) error {
	t := m.Store.For(family)
	if !state.Serves() {
		return t.SetState(state)
	}
	m.unload(family) // a look at another domain may have made an empty one
	for _, l := range m.Loaders {
		if err := l.LoadFamily(family); err != nil {
			m.unload(family)
			return err
		}
	}
	if err := t.SetState(state); err != nil {
		return err
	}
	t.Seal(false)
	for _, d := range m.Domains {
		d.Resume(family)
	}
	m.admit(family)
	return nil
}

// sleepUntil reports false if the broker stops first.
func (m *Manager) sleepUntil(at clock.Instant) bool {
	if at <= m.Clock.Now() {
		return true
	}
	due := make(chan struct{})
	defer clock.At(m.Clock, at, func() { close(due) }).Stop()
	select {
	case <-due:
		return true
	case <-m.Running.Done():
		return false
	}
}
