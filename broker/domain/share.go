package domain

import (
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Handover is how long a route is kept for a commit whose turn has come. Only a session that ends takes that long.
const Handover = time.Second

// Rejection is the refusal of one part of a commit, with the code that the part's own request would get.
type Rejection struct {
	Part int
	Code wire.Code
	Text string
	// Occupied is the path of a route that has another writer. The commit then waits for it instead of failing.
	Occupied string
}

// Share is one domain's parts of a commit across domains. One goroutine at a time uses it.
//
// A commit calls Prepare on all shares, takes all their locks, calls Check on all, and only then Apply. After a wait it begins
// again with Prepare.
type Share interface {
	// Lock returns the lock of the share's family.
	Lock() Lock
	// Prepare reads from the store what Check needs. No lock is held.
	Prepare() *Rejection
	// Check decides whether every part can be applied, counting earlier parts against the limits. It changes nothing.
	Check() *Rejection
	// Apply adds the parts to a batch and sets results[part] for each. The batch is submitted before the lock is released.
	Apply(batch *store.Batch, results []uint64)
	// EndAttempt releases what the share holds, so that a commit holds nothing while it waits. It ends every attempt, under the
	// locks and after the batch is submitted, even if Prepare was not called.
	EndAttempt()
	// Publish makes the parts visible and notifies. It follows the fsync, under the same locks, and reads nothing from the store.
	Publish()
}

// Lock is the lock of a family, for a caller that takes those of several domains in the order schedule or consumer,
// KV, stream, queue, lease.
type Lock interface {
	Lock()
	// Accepting reports whether the family takes commands now.
	Accepting() bool
	// Then runs a function after the lock, which the caller holds, is released.
	Then(func())
	// Release unlocks, and returns what must run once the caller holds no lock at all.
	Release() (then func())
}
