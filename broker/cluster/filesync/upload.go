package filesync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/fitzwire/fitz/broker/cluster/link"
	"github.com/fitzwire/fitz/broker/cluster/replica"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/filestore"
)

// lagBlocks is how far an upload may run ahead of a majority, so that its last block waits for little.
const lagBlocks = 2 * runBlocks

// Replicator returns the replicator of the broker lifetime of a term, which is about to begin.
func (s *Sync) Replicator(term *replica.Term) store.Replicator {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.leadsSince = time.Now()
	return replicator{s, term}
}

type replicator struct {
	*Sync
	term *replica.Term
}

// Replicate implements store.Replicator.
func (r replicator) Replicate(name filestore.Name) store.Replication {
	return &upload{replicator: r, name: name, changed: make(chan struct{}, 1), copies: map[uint64]*remoteCopy{}}
}

// FetchUnnamed implements store.Replicator.
func (r replicator) FetchUnnamed(ctx context.Context, name filestore.Name) error {
	return r.fetch(ctx, name)
}

// Forget implements store.Replicator.
func (r replicator) Forget(name filestore.Name) { r.abortIncoming(name) }

// SyncApplied implements store.Replicator.
func (r replicator) SyncApplied() { r.replica.SyncApplied() }

// upload copies one file to the other members while a client writes it (CL-14). Each copy reads the
// leader's file at its own pace, so a slow member costs no memory and delays no other.
type upload struct {
	replicator
	name    filestore.Name
	changed chan struct{} // signalled after each run

	mu      sync.Mutex
	written uint32 // blocks
	ended   bool   // by Finish or Abort
	failed  bool
	copies  map[uint64]*remoteCopy // by node
}

// remoteCopy is what the leader knows about one member's copy.
type remoteCopy struct {
	receipt
	sending bool
	retryAt time.Time
}

// Written implements store.Replication.
func (u *upload) Written(ctx context.Context, number uint32, block filestore.Block) error {
	if block.Last() { // it can be read once the file is complete
		return nil
	}
	u.grow()
	return u.awaitMajority(ctx, func(c *remoteCopy) bool { return c.Stored || c.Next+lagBlocks > number })
}

// Finish implements store.Replication.
func (u *upload) Finish(ctx context.Context) error {
	u.grow()
	err := u.awaitMajority(ctx, func(c *remoteCopy) bool { return c.Stored })
	u.end(err != nil)
	return err
}

// Abort implements store.Replication. The members' sweeps remove their copies.
func (u *upload) Abort() { u.end(true) }

func (u *upload) grow() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.written++
}

func (u *upload) end(failed bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.ended, u.failed = true, failed
}

// awaitMajority keeps the copies going until those of a majority are far enough.
func (u *upload) awaitMajority(ctx context.Context, farEnough func(*remoteCopy) bool) error {
	for deadline := time.Now().Add(u.patience()); ; {
		quorum := u.replica.Quorum()
		u.startCopies(quorum.Others())
		switch {
		case u.majority(quorum, farEnough):
			return nil
		case !u.majority(quorum, func(c *remoteCopy) bool { return !c.Full }):
			return fmt.Errorf("%w: there is no space to replicate the file", filestore.ErrFull)
		case time.Now().After(deadline):
			return errors.New("the file was not replicated in time")
		}
		select {
		case <-u.changed:
		case <-time.After(retryPause):
		case <-u.term.Context().Done():
			return store.ErrEnded
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// majority reports whether the leader and the members whose copies pass a test are a majority.
func (u *upload) majority(quorum replica.Quorum, passes func(*remoteCopy) bool) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return quorum.Reached(func(id uint64) bool { return u.copies[id] != nil && passes(u.copies[id]) })
}

func (u *upload) startCopies(members []uint64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, id := range members {
		c := cmp.Or(u.copies[id], new(remoteCopy))
		u.copies[id] = c
		if !c.sending && u.due(c) {
			c.sending = true
			u.running.Go(func() { u.send(id, c) })
		}
	}
}

// due reports whether to send a member further blocks. One that is far behind at the end fetches the
// rest itself. The lock is held.
func (u *upload) due(c *remoteCopy) bool {
	abandoned := u.failed || u.ended && c.Next+2*lagBlocks < u.written
	return !abandoned && !c.Stored && c.Next < u.written && !time.Now().Before(c.retryAt)
}

// send puts runs until the member has all blocks so far, or one fails.
func (u *upload) send(to uint64, c *remoteCopy) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for u.due(c) {
		first, count := c.Next, u.written-c.Next
		if c.Problem != "" { // only ask whether it remains
			count = 0
		}
		u.mu.Unlock()
		answer, err := u.put(to, first, count)
		u.mu.Lock()
		if err == nil {
			c.receipt = answer
		}
		if err != nil || c.Problem != "" || c.Next == first {
			c.retryAt = time.Now().Add(retryPause)
		}
		wake(u.changed)
	}
	c.sending = false
}

func (u *upload) put(to uint64, first, count uint32) (answer receipt, err error) {
	r := request{Verb: verbPut, Term: u.term.Number(), Files: []file{file(u.name)}, First: first}
	err = u.exchange(u.term.Context(), to, r, func(in io.Reader, out io.Writer) error {
		if err := u.writeRun(out, u.name, first, count); err != nil {
			return err
		}
		return link.ReadJSON(in, &answer)
	})
	return answer, err
}
