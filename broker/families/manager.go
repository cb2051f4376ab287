// Package families freezes, thaws, exports, imports and drops one family of a running broker (storage.md section 3).
//
// A family that does not serve is stopped as a broker is: its clients are sent away, and its domains are unloaded. Its rows then do
// not change, and nothing reads them. To serve again it is loaded as at a start. So an import or a drop only writes rows, and no
// domain knows of them.
//
//	manager.go     the operations
//	import.go      an import, and its removal after a failure or a crash
//	lifecycle.go   stopping and starting a family
//	access.go      who is using a family
package families

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/store"
)

// The errors that an operator can correct. Any other error is the store's.
var (
	ErrUnknown   = errors.New("the broker has no tenant with this number; see the setting families")
	ErrOldFormat = errors.New("data of this format cannot be imported until every node of the cluster is upgraded")
	ErrBusy      = errors.New("another freeze, thaw, export, import or drop of the tenant is running")
	ErrFrozen    = errors.New("the tenant is frozen or being imported, and its data is not loaded; see fitz family thaw")
	ErrNotFrozen = errors.New("the tenant is not frozen; run fitz family freeze first")
	ErrNotEmpty  = errors.New("the tenant is not empty")
	// ErrEmpty does not advise a thaw by force, which after a failed import would readmit revoked JWTs and reuse ids.
	ErrEmpty = errors.New("the tenant has no data and no completed import, so it stays frozen; repeat the import, which also carries " +
		"its ids, fencing tokens and revocations. If it is not being moved here or restored, see fitz family thaw --help")
	// ErrInput is the error of an import whose input is corrupt, or is not what the request needs.
	ErrInput = errors.New("nothing was imported")
)

// Sessions is what the manager needs of the session layer.
type Sessions interface {
	// Exclude sets whether new sessions of a family are turned away.
	Exclude(family uint32, excluded bool)
	// Evict ends a family's sessions as a shutdown does, and waits until their leases have ended.
	Evict(ctx context.Context, family uint32) error
	CloseRevoked(family uint32) uint64
}

// Domain is a domain with state in memory that follows from the store.
type Domain interface {
	// Working reports whether something that began before the seal still works on a family.
	Working(family uint32) bool
	Unload(family uint32)
	// Resume follows the lifting of the seal.
	Resume(family uint32)
}

// Loader reads one family's rows while the others serve.
type Loader interface {
	LoadFamily(family uint32) error
}

// Options are what a manager needs. Only Format may be nil.
type Options struct {
	Store    *store.Store
	Clock    clock.Clock
	Log      *slog.Logger
	Sessions Sessions
	Domains  []Domain
	Loaders  []Loader // in the order of a start
	// Drain tells the domains that a family's sessions are about to be sent away.
	Drain func(family uint32)
	// LeasesEnd returns until when a client of an earlier leader may trust a lease of the family.
	LeasesEnd func(family uint32) clock.Instant
	// Counters makes later numbers exceed a floor, by the table that stores the counter.
	Counters map[store.Table]func(floor uint64) error
	// MergeRevocations adds imported rows to a family's revocations.
	MergeRevocations func(store.Batch) error
	// Format returns the data format of a cluster.
	Format func() uint64
	// Running is cancelled when the broker stops.
	Running context.Context
}

// Manager is safe for concurrent use. Each family has one operation at a time.
type Manager struct {
	Options

	mu     sync.Mutex
	access map[uint32]*access
}

// New returns a manager. Start must follow the opening of the store.
func New(o Options) *Manager { return &Manager{Options: o, access: map[uint32]*access{}} }

// operate runs an operation on a family, unless another one runs.
func (m *Manager) operate(family uint32, need store.Need, operation func(store.Tenant) error) error {
	if family > m.Store.Families() {
		return ErrUnknown
	}
	if err := m.Store.Available(need); err != nil {
		return err
	}
	if !m.claim(family) {
		return ErrBusy
	}
	defer m.release(family)
	return operation(m.Store.For(family))
}

// Freeze returns when the family is stopped, and stays so after a restart (ST-40). It may be repeated.
func (m *Manager) Freeze(family uint32) error {
	return m.operate(family, store.Removing, func(t store.Tenant) error {
		state := t.State()
		state.Frozen = true
		if err := t.SetState(state); err != nil {
			return err
		}
		return m.stop(family)
	})
}

// Thaw lets a frozen family serve again (ST-41). It does nothing to any other. One without data needs mayBeEmpty, so that
// a script which has ignored a failed import cannot start its clients on nothing. A completed import always leaves a row.
func (m *Manager) Thaw(family uint32, mayBeEmpty bool) error {
	return m.operate(family, store.Removing, func(t store.Tenant) error {
		state := t.State()
		if !state.Frozen {
			return nil
		}
		if row, err := t.FirstRow(); row == "" && !mayBeEmpty {
			return cmp.Or(err, ErrEmpty)
		}
		state.Frozen = false
		return m.start(family, state)
	})
}

// Export writes the family's data, whether it is frozen or not (ST-42).
func (m *Manager) Export(ctx context.Context, family uint32, w io.Writer) error {
	return m.operate(family, store.Reading, func(t store.Tenant) error {
		if t.State().Frozen { // a failover may have interrupted the freeze
			if err := m.stop(family); err != nil {
				return err
			}
		}
		return t.Export(ctx, w)
	})
}

// Drop removes all data of a frozen family, which stays frozen (ST-46). It gets a new identity, because its stream offsets will
// be used again.
func (m *Manager) Drop(family uint32) error {
	return m.operate(family, store.Removing, func(t store.Tenant) error {
		if !t.State().Frozen {
			return ErrNotFrozen
		}
		return t.Clear(store.FamilyState{Frozen: true, IDMask: t.MaskFor(store.NewDataID())})
	})
}

// requireEmpty returns an error that names a row of the family, if it has one.
func requireEmpty(t store.Tenant) error {
	row, err := t.FirstRow()
	if row != "" {
		return fmt.Errorf("%w (%s); to replace its data, run fitz family freeze and drop first", ErrNotEmpty, row)
	}
	return err
}
