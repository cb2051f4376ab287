package lease

import (
	"sync"
	"sync/atomic"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

const (
	// tokenMax is the largest fencing token, so that a JSON number holds every one exactly.
	tokenMax = 1<<53 - 1
	// floorMax limits what a clock or an import can raise the tokens to, so that a wrong one cannot use them up.
	floorMax = tokenMax - 1<<48
)

// tokenBlocks reserves fencing tokens in the store, so that a later lifetime continues above every
// token that a client has seen (CL-10).
type tokenBlocks struct {
	committed atomic.Uint64 // the largest token that may be handed out

	mu      sync.Mutex
	pending chan struct{} // closed when the next block is committed; nil if none is submitted
}

// StartTokens makes the fencing tokens begin above the wall clock in Unix microseconds. That is above those of
// an earlier lifetime whose blocks are not stored here, as after a restore. It is called before the first request.
func (d *Domain) StartTokens() { d.raiseCounter(d.clockFloor()) }

func (d *Domain) clockFloor() uint64 {
	return min(uint64(max(d.clock.Wall().UnixMicro(), 0)), floorMax)
}

// raiseCounter makes later fencing tokens exceed a floor.
func (d *Domain) raiseCounter(floor uint64) {
	for last := d.tokens.Load(); last < floor; last = d.tokens.Load() {
		d.tokens.CompareAndSwap(last, floor)
	}
}

// exhausted reports whether the token that follows last is not reserved. x may be nil.
func (x *failover) exhausted(last uint64) bool {
	return x != nil && last >= x.blocks.committed.Load()
}

// reserveTokens submits the next block when half a block is left. It returns nil if a token is
// available, and otherwise a channel that closes with the commit.
func (x *failover) reserveTokens() <-chan struct{} {
	last := x.domain.tokens.Load()
	if x.exhausted(last) {
		return x.reserveAbove(last, 0)
	}
	if spare := uint64(bounds.ClusterTokenBlock / 2); x.exhausted(last+spare) && x.disk.trouble() == "" {
		x.reserveAbove(last, spare)
	}
	return nil
}

// reserveAbove returns nil if more than spare tokens above a floor are reserved, and otherwise a channel that closes with the
// next commit.
func (x *failover) reserveAbove(floor, spare uint64) <-chan struct{} {
	t := &x.blocks
	if t.committed.Load() > floor+spare {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if limit := t.committed.Load(); t.pending == nil && limit <= floor+spare {
		// The next lifetime begins above the clock anyway, so the tokens up to it cost nothing and save writes.
		x.submitBlock(max(max(floor, limit)+bounds.ClusterTokenBlock, x.domain.clockFloor()))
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

// RaiseTokens makes later fencing tokens exceed a floor, also in later lifetimes. Its only error is store.ErrEnded.
func (d *Domain) RaiseTokens(floor uint64) error {
	floor = min(floor, floorMax)
	if x := d.failover; x != nil {
		for pending := x.reserveAbove(floor, 0); pending != nil; pending = x.reserveAbove(floor, 0) {
			if err := x.store.Await(pending); err != nil {
				return err
			}
		}
	}
	d.raiseCounter(floor)
	return nil
}

func (t *tokenBlocks) commit(limit uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.committed.Store(limit)
	close(t.pending)
	t.pending = nil
}
