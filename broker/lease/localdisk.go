package lease

import (
	"sync/atomic"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// localDisk lets a single broker grant leases while its disk is full or hangs (L-03). A cluster has none, because
// another node takes over from such a leader.
type localDisk struct {
	domain *Domain
	store  *store.Store

	wasFull atomic.Bool
	overdue atomic.Pointer[<-chan struct{}] // the latest write that a grant has stopped waiting for
}

// full reports whether a write would wait for space, which would fail the shutdown. k may be nil.
func (k *localDisk) full() bool {
	if k == nil {
		return false
	}
	reason := k.store.SpaceRefusal()
	if wasFull := k.wasFull.Swap(reason != ""); reason != "" && !wasFull {
		k.warn(reason)
	}
	return reason != ""
}

// hangs reports whether an overdue write is still unfinished. k may be nil.
func (k *localDisk) hangs() bool {
	if k == nil || k.overdue.Load() == nil {
		return false
	}
	select {
	case <-*k.overdue.Load():
		return false
	default:
		return true
	}
}

// await waits for a write for at most lease_store_wait_ms.
func (k *localDisk) await(pending <-chan struct{}) {
	late := make(chan struct{})
	defer k.domain.clock.AfterFunc(domain.Ms(bounds.LeaseStoreWaitMs), func() { close(late) }).Stop()
	select {
	case <-pending:
	case <-late:
		if !k.hangs() {
			k.warn("a write has taken longer than lease_store_wait_ms")
		}
		k.overdue.Store(&pending)
	}
}

func (k *localDisk) warn(reason string) {
	k.domain.log.Warn("leases are granted without a record on disk", "reason", reason)
}
