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
	op := variant(sdk.CommitSyncOperation, sdk.OpSync, wire.CapLevels)
	op.ReadOnly = true
	return op
}()

// Sync returns when every write that has succeeded on this client has reached a level. It makes many buffered writes
// durable with one fsync. A level that the broker cannot reach fails with commit.level_unreachable: stored with memory
// storage, and replicated without a cluster.
//
// If the broker has restarted or failed over after writes that no Sync had covered, they may be lost. The next Sync
// of stored or replicated then fails once with conn.lost and the outcome unknown.
func (c *Client) Sync(ctx context.Context, level Level) (err error) {
	e := encoder{op: syncOperation}
	request := &wire.CommitSyncRequest{Level: encodeWord(&e, "level", level, numbersOfLevel)}
	if e.err != nil {
		return e.err
	}
	ctx, done := c.begin(ctx, syncOperation, "")
	defer func() { done(err) }()
	writes := c.unsynced.writes.Load()
	err = anySession{c}.Exchange(ctx, syncOperation, "", request, &wire.CommitSyncReply{})
	if err != nil || level == LevelAccepted {
		return err
	}
	return in(sdk.OpSync, "", c.unsynced.cover(writes))
}

// unsynced tracks whether a broker lifetime has ended with writes that no Sync had covered.
type unsynced struct {
	writes atomic.Uint64 // that have succeeded

	mu       sync.Mutex
	covered  uint64 // of them
	lifetime string
	unsure   bool // until a Sync has reported it
}

// count notes a reply if it is the success of a write.
func (u *unsynced) count(typ wire.MessageType, reply []byte) {
	switch typ {
	case wire.TypeQueueEnqueue, wire.TypeQueueEnqueueBatch, wire.TypeKVCommit, wire.TypeKVWrite,
		wire.TypeStreamCommit, wire.TypeStreamAppendBatch, wire.TypeCommitApply:
		if _, rejected := wire.DecodeRefusal(reply); !rejected {
			u.writes.Add(1)
		}
	}
}

// opened notes the broker lifetime of a new session.
func (u *unsynced) opened(lifetime string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if writes := u.writes.Load(); lifetime != u.lifetime && writes > u.covered {
		u.covered, u.unsure = writes, true
	}
	u.lifetime = lifetime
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
