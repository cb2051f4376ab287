package kv

import (
	"strings"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
)

// BEGIN (100) cannot wait in line: its client retries, at least every 100 ms. After rejecting one, a keyspace that passes from
// transaction to transaction is therefore left open for retryGap, at most once in retryGapEvery (K-46).
const (
	retryGap      = 100 * time.Millisecond
	retryGapEvery = 400 * time.Millisecond
)

// keyspace is the state of a route while it is being written or waited for.
type keyspace struct {
	path       string
	cells      cellTable
	vacant     map[*cell]struct{} // absent keys whose claims are not served yet
	unfinished int                // submitted changes that are not done
	writer     *transaction       // the open read-write transaction
	committing *transaction       // whose COMMIT is submitted and not done

	// A pause stops the line without a writer: for a commit, or with a nil pausedFor for a BEGIN.
	domain.WheelLinks[*keyspace]
	pausedUntil clock.Instant
	pausedFor   *Share

	rejected bool // a BEGIN got 1004 since the last gap
	nextGap  clock.Instant
	serving  bool // serveLine is running
}

func (k *keyspace) Due() clock.Instant { return k.pausedUntil }

// occupied reports whether a write must wait for a writer or a pause. The line is empty otherwise.
func (k *keyspace) occupied() bool { return k.writer != nil || k.Filed() }

// keyspace returns the state of a route. tidy must follow unless the caller makes use of it.
func (f *family) keyspace(path string) *keyspace {
	k := f.keyspaces[path]
	if k == nil {
		k = &keyspace{path: strings.Clone(path)}
		f.keyspaces[k.path] = k
	}
	return k
}

// tidy forgets a keyspace that is not in use.
func (f *family) tidy(k *keyspace) {
	if k.cells.empty() && k.unfinished == 0 && !k.occupied() && !k.serving {
		delete(f.keyspaces, k.path)
	}
}

// release passes a keyspace on when its transaction has ended.
func (f *family) release(k *keyspace) {
	waited := k.writer.waits
	k.writer = nil
	if now := f.Clock.Now(); waited && k.rejected && now >= k.nextGap && f.HasWriters(k.path) {
		k.rejected, k.nextGap = false, now.Add(retryGapEvery)
		f.pause(k, retryGap, nil)
	}
	f.serveLine(k)
}

// serveLine starts waiting writers in order, until one of them keeps the keyspace.
func (f *family) serveLine(k *keyspace) {
	if k.serving { // a writer has ended within its start
		return
	}
	k.serving = true
	f.serveClaims(k)
	for !k.occupied() && f.HasWriters(k.path) {
		f.NextWriter(k.path).Start()
	}
	k.serving = false
	f.tidy(k)
}

func (f *family) pause(k *keyspace, d time.Duration, commit *Share) {
	k.pausedUntil, k.pausedFor = f.Clock.Now().Add(d), commit
	f.pauses.Add(k)
}

func (f *family) unpause(k *keyspace) {
	f.pauses.Remove(k)
	k.pausedFor = nil
}
