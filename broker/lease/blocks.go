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
		x.submitBlock(next)
	}
	if left > 0 {
		return nil
	}
	return t.pending
}

// submitBlock reserves the tokens up to a limit. The lock is held, and no block is pending.
func (x *failover) submitBlock(limit uint64) {
	x.blocks.pending = make(chan struct{})
	var batch store.Batch
	batch.Set(tokenKey(), store.AppendNumbers(nil, limit))
	x.store.Submit(store.Change{Batch: batch, Done: func() { x.blocks.commit(limit) }})
}

// reserveAbove returns nil if a token above a floor is reserved, and otherwise a channel that closes with the next commit.
func (x *failover) reserveAbove(floor uint64) <-chan struct{} {
	t := &x.blocks
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.committed.Load() > floor {
		return nil
	}
	if t.pending == nil {
		x.submitBlock(floor + bounds.ClusterTokenBlock)
	}
	return t.pending
}

// RaiseTokens makes a cluster's later fencing tokens exceed a floor. It does nothing in a single broker, whose tokens begin anew
// at each start. Its only error is store.ErrEnded.
func (d *Domain) RaiseTokens(floor uint64) error {
	x := d.failover
	if x == nil {
		return nil
	}
	for pending := x.reserveAbove(floor); pending != nil; pending = x.reserveAbove(floor) {
		if err := x.store.Await(pending); err != nil {
			return err
		}
	}
	for last := d.tokens.Load(); last < floor; last = d.tokens.Load() {
		d.tokens.CompareAndSwap(last, floor)
	}
	return nil
}

func (t *tokenBlocks) commit(limit uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.committed.Store(limit)
	close(t.pending)
	t.pending = nil
}
