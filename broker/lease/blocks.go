package lease

import (
	"sync"
	"sync/atomic"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// tokenBlocks reserves fencing tokens in the store, so that a later leader continues above every
// token that a client has seen (CL-10).
type tokenBlocks struct {
	committed atomic.Uint64 // the largest token that may be handed out

	mu      sync.Mutex
	pending chan struct{} // closed when the next block is committed; nil if none is submitted
}

// reserveTokens submits the next block when half of the present one is used. It returns nil if a
// token is available, and otherwise a channel that closes with the commit.
func (x *failover) reserveTokens() <-chan struct{} {
	t := &x.blocks
	t.mu.Lock()
	defer t.mu.Unlock()
	limit := t.committed.Load()
	left, next := limit-x.domain.tokens.Load(), limit+bounds.ClusterTokenBlock
	if left <= bounds.ClusterTokenBlock/2 && t.pending == nil {
		t.pending = make(chan struct{})
		var batch store.Batch
		batch.Set(tokenKey(), store.AppendNumbers(nil, next))
		x.store.Submit(store.Change{Batch: batch, Done: func() { t.commit(next) }})
	}
	if left > 0 {
		return nil
	}
	return t.pending
}

func (t *tokenBlocks) commit(limit uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.committed.Store(limit)
	close(t.pending)
	t.pending = nil
}
