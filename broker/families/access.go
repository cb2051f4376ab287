package families

import (
	"context"
	"sync"
)

// access is who uses one family besides its sessions. It belongs to the manager's lock.
type access struct {
	claimed bool // by an operation
	// open is cancelled while the family's domains must not be used.
	open     context.Context
	close    context.CancelFunc
	requests sync.WaitGroup // of Enter
}

func (a *access) reopen() { a.open, a.close = context.WithCancel(context.Background()) }

// accessTo returns the access to a family. The lock is held.
func (m *Manager) accessTo(family uint32) *access {
	a := m.access[family]
	if a == nil {
		a = &access{}
		a.reopen()
		m.access[family] = a
	}
	return a
}

func (m *Manager) claim(family uint32) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	a := m.accessTo(family)
	free := !a.claimed
	a.claimed = true
	return free
}

func (m *Manager) release(family uint32) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.accessTo(family).claimed = false
}

// Enter admits an admin request that uses a family's domains, or returns ErrFrozen. The request must use the context, which a
// freeze cancels, and must call leave, which a freeze waits for.
func (m *Manager) Enter(ctx context.Context, family uint32) (_ context.Context, leave func(), err error) {
	if !m.Store.For(family).State().Serves() {
		return nil, nil, ErrFrozen
	}
	if family > m.Store.Families() { // no operation stops it, and any number may be asked for
		return ctx, func() {}, nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	a := m.accessTo(family)
	if a.open.Err() != nil {
		return nil, nil, ErrFrozen
	}
	a.requests.Add(1)
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(a.open, cancel)
	return ctx, func() {
		stop()
		cancel()
		a.requests.Done()
	}, nil
}

// exclude turns new sessions and admin requests away. The result waits for the admin requests in flight.
func (m *Manager) exclude(family uint32) (wait func()) {
	m.Sessions.Exclude(family, true)
	m.mu.Lock()
	defer m.mu.Unlock()
	a := m.accessTo(family)
	a.close()
	return a.requests.Wait
}

// admit undoes exclude.
func (m *Manager) admit(family uint32) {
	m.Sessions.CloseRevoked(family) // a session may have been checked before an import added revocations
	m.Sessions.Exclude(family, false)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.accessTo(family).reopen()
}
