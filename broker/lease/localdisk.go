package lease

import (
	"sync/atomic"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// textDiskHangs is the reason why a grant cannot be recorded while a write is overdue.
const textDiskHangs = "a write has taken longer than lease_store_wait_ms"

// localDisk keeps a single broker's sessions from waiting for a disk that is full or hangs (L-03). A cluster has none,
// because another node takes over from such a leader.
type localDisk struct {
	domain *Domain
	store  *store.Store

	overdue atomic.Pointer[<-chan struct{}] // the latest write that a grant has stopped waiting for
}

// trouble returns why no write should begin, or "". A write that waits for space would fail the shutdown. k may be nil.
func (k *localDisk) trouble() string {
	if k == nil {
		return ""
	}
	if overdue := k.overdue.Load(); overdue != nil {
		select {
		case <-*overdue:
		default:
			return textDiskHangs
		}
	}
	return k.store.SpaceRefusal()
}

// await waits for a write for at most lease_store_wait_ms.
func (k *localDisk) await(pending <-chan struct{}) {
	late := make(chan struct{})
	defer k.domain.clock.AfterFunc(domain.Ms(bounds.LeaseStoreWaitMs), func() { close(late) }).Stop()
	select {
	case <-pending:
	case <-late:
		k.overdue.Store(&pending)
	}
}
