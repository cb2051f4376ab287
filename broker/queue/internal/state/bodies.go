package state

import (
	"bytes"
	"fmt"
	"sync/atomic"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/failures"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// ReadAhead is how many IDs' bodies are read at once, if at least a quarter of them are ready in one queue. The search
// for a body in the table files costs many times more than the move to the next one.
const ReadAhead = 64

// Cache has small bodies that were read ahead or have just come, each in the place of its id. It needs no lock and is never stale: a body
// changes only at a restart, after which its job does not use the cache, and no id is used again while its family is loaded. An import can give two families the same id.
type Cache [bounds.QueueCacheBodiesMax]atomic.Pointer[cached]

type cached struct {
	family uint32
	id     uint64
	body   []byte
}

func (c *Cache) place(id uint64) *atomic.Pointer[cached] { return &c[id%uint64(len(c))] }

// Put keeps a body, unless it is too large.
func (c *Cache) Put(family uint32, id uint64, body []byte) {
	if len(body) <= bounds.QueueCacheBodyMax {
		c.place(id).Store(&cached{family, id, body})
	}
}

func (c *Cache) get(family uint32, id uint64) (body []byte, found bool) {
	if entry := c.place(id).Load(); entry != nil && entry.id == id && entry.family == family {
		return entry.body, true
	}
	return nil, false
}

// Forget removes the bodies of a family.
func (c *Cache) Forget(family uint32) {
	for i := range c {
		if entry := c[i].Load(); entry != nil && entry.family == family {
			c[i].CompareAndSwap(entry, nil)
		}
	}
}

// Snapshot is a job with the details that it had at one moment. Its methods run without the lock.
// Where they report that nothing was found, the job was removed meanwhile: any other missing row is
// corruption (ST-13).
type Snapshot struct {
	Job     *backlog.Job
	Details *rows.Details
	Size    uint16 // of its inline body
}

// SnapshotOf returns a job as it is now. The caller holds the lock.
func SnapshotOf(j *backlog.Job) Snapshot { return Snapshot{j, j.Details, j.Size} }

// Name identifies the job in an error.
func (x Snapshot) Name() string { return fmt.Sprintf("message %d", x.Job.ID) }

// SentMs returns the Unix time at which the job was sent.
func (x Snapshot) SentMs() int64 { return x.Job.DueMs - x.Details.DelayMs }

// missing returns the error for a row that is not as announced, or nil if the job was removed. With
// replaceable, a later failure may have replaced the row too.
func (x Snapshot) missing(f *Family, key []byte, replaceable bool) error {
	var explained bool
	f.Do(func() {
		changed := x.Job.State() == backlog.Settling || x.Job.Reviving() || x.Job.Details != x.Details
		explained = x.Job.Erased() || replaceable && changed || x.restarting()
	})
	if explained {
		return nil
	}
	return f.Store.Corrupt(key)
}

// restarting reports whether a restart may have replaced the body since the snapshot, or may not have stored its own yet.
// It needs the lock.
func (x Snapshot) restarting() bool {
	return x.Job.Restarts() > 0 && (x.Job.State() == backlog.Settling || x.Job.Details != x.Details)
}

// Body reads the body, followed by the headers.
func (x Snapshot) Body(f *Family, ahead bool) (body []byte, found bool, err error) {
	id := x.Job.ID
	if x.Details.Restarts() == 0 {
		if body, found = f.Bodies.get(f.Number, id); !found && ahead {
			readFrom(f, id)
			body, found = f.Bodies.get(f.Number, id)
		}
	}
	if !found {
		body, found, err = f.Store.Get(rows.BodyKey(f.Number, id))
	}
	if !found && err == nil {
		err = x.missing(f, rows.BodyKey(f.Number, id), false)
	}
	if found && len(body) != int(x.Size)+int(x.Details.HeaderBytes) {
		return nil, false, x.missing(f, rows.BodyKey(f.Number, id), false)
	}
	return body, found, err
}

// Files reads the reference to the job's files, unless its details announce none.
func (x Snapshot) Files(f *Family) (files store.Files, found bool, err error) {
	if x.Details.Payload() == domain.Inline {
		return files, true, nil
	}
	key := rows.BodyKey(f.Number, x.Job.ID)
	if files, err = f.Store.Files(key); err != nil || x.Details.Announces(files) {
		return files, err == nil, err
	}
	return store.Files{}, false, x.missing(f, store.ReferenceKey(key), false)
}

// Content is what the store has of a job besides its row.
type Content struct {
	Body    []byte
	Headers []wire.QueueHeader
	Reason  string
	Files   store.Files
}

// Read reads the whole content. If a later failure has replaced the details meanwhile, the reason may be
// that failure's, or empty.
func (x Snapshot) Read(f *Family, ahead bool) (c Content, found bool, err error) {
	value, found, err := x.Body(f, ahead)
	if !found {
		return c, false, err
	}
	body, headers, ok := rows.SplitBody(value, x.Size, x.Details.HeaderBytes)
	if !ok {
		return c, false, f.Store.Corrupt(rows.BodyKey(f.Number, x.Job.ID))
	}
	files, found, err := x.Files(f)
	if !found {
		return c, false, err
	}
	if x.Details.ReasonBytes == 0 {
		return Content{body, headers, x.Details.Cause.String(), files}, true, nil
	}
	key := rows.ReasonKey(f.Number, x.Job.ID)
	reason, stored, err := f.Store.Get(key)
	if err == nil && !stored {
		err = x.missing(f, key, true)
	}
	if err != nil {
		return c, false, err
	}
	return Content{body, headers, string(reason), files}, true, nil
}

// LatestCauses reads those of the job's latest failure. Only consumers and operators may see them.
func (x Snapshot) LatestCauses(f *Family) string {
	return failures.LatestCauses(&f.Base, x.Job.Queue.Route.Path(), x.Job.ID, x.Details.Failures)
}

// readFrom fills the cache, until a body is too large for it or corrupt. That fails no request before one needs the body.
func readFrom(f *Family, first uint64) {
	var corrupt error
	for key, body := range f.Store.Scan(rows.BodyKey(f.Number, first), rows.BodyKey(f.Number, first+ReadAhead), false, &corrupt) {
		id, ok := store.Split(key).Number()
		if !ok || len(body) > bounds.QueueCacheBodyMax {
			return
		}
		f.Bodies.Put(f.Number, id, bytes.Clone(body))
	}
}
