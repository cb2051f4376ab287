package fitz

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Level is an acknowledgement level: how far a write has come.
type Level string

// The levels, from the weakest.
const (
	// LevelAccepted means that the broker has applied the write, and can still lose it in a crash.
	LevelAccepted Level = "accepted"
	// LevelStored means that the write is synced to disk.
	LevelStored Level = "stored"
	// LevelReplicated means that a majority of a cluster has synced the write to disk.
	LevelReplicated Level = "replicated"
)

var numbersOfLevel = map[Level]wire.CommitLevel{
	LevelAccepted:   wire.CommitLevelAccepted,
	LevelStored:     wire.CommitLevelStored,
	LevelReplicated: wire.CommitLevelReplicated,
}

// syncOperation may be sent again like a read.
var syncOperation = func() *sdk.Operation {
	op := sdk.CommitSyncOperation.Named(sdk.OpSync)
	op.ReadOnly = true
	return op
}()

// sync is Client.Sync.
func (c *engine) sync(ctx context.Context, level Level) (err error) {
	e := encoder{op: syncOperation}
	request := &wire.CommitSyncRequest{Level: encodeWord(&e, "level", level, numbersOfLevel)}
	if e.err != nil {
		return e.err
	}
	ctx, done := c.begin(ctx, syncOperation, "")
	defer func() { done(err) }()
	writes := c.unsynced().writes.Load()
	err = c.exchange(ctx, syncOperation, "", request, &wire.CommitSyncReply{}, 0)
	if err != nil || level == LevelAccepted {
		return err
	}
	return in(sdk.OpSync, "", c.unsynced().cover(writes))
}

// unsynced tracks whether a broker lifetime has ended with writes that no Sync had covered.
type unsynced struct {
	baseService
	// writes counts those that have succeeded, as request.successes. An outbox repeats its own until they are synced, so
	// they do not count.
	writes atomic.Uint64

	mu      sync.Mutex
	covered uint64 // of them
	unsure  bool   // until a Sync has reported it
}

func (c *engine) unsynced() *unsynced { return serviceOf[*unsynced](c) }

// opening notes whether a restart may have lost writes.
func (u *unsynced) opening(_ *session, restarted bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if writes := u.writes.Load(); restarted && writes > u.covered {
		u.covered, u.unsure = writes, true
	}
}

// cover notes that a SYNC has succeeded that was sent after so many writes, and returns Sync's result.
func (u *unsynced) cover(writes uint64) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.covered = max(u.covered, writes)
	if u.unsure {
		u.unsure = false
		return local(sdk.CodeConnLost, "the broker restarted before earlier writes were synced, so they may be lost", nil)
	}
	return nil
}
