package kv

import (
	"container/list"
	"crypto/sha256"
	"encoding/binary"
	"strings"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/codec"
)

// journal has the latest state of the keys that have changed in one watched prefix. All watchers of
// the prefix share it, and writes outside the prefix do not touch it.
//
// A write is recorded in the turn in which it is done, with all keys of its transaction or commit.
// So a journal shows what a snapshot would, and a reply needs no read of the store. It keeps more
// than one reply only for watchers that take pages, and only for kv_watch_idle_ms.
type journal struct {
	path   string
	prefix string // in store.KVRows
	start  int    // of the client's key in a key of store.KVRows
	id     [journalIDSize]byte

	last      uint64 // the number of the latest change
	forgotten uint64 // and of the latest that is not kept
	changes   list.List
	byKey     map[string]*change
	size      int  // of all changes in a reply
	paged     bool // a watcher has asked for pages

	watchers list.List // of *watcher, in the order of their cursors
	stirred  bool      // it is in journals.stirred
	idleAt   clock.Instant
	domain.WheelLinks[*journal]
}

func (j *journal) Due() clock.Instant { return j.idleAt }

// journalOverhead is charged for a journal on top of its prefix.
const journalOverhead = 512

func (j *journal) charge() int64 { return int64(len(j.prefix)) + journalOverhead }

// change is the latest state of a key.
type change struct {
	journal *journal
	number  uint64
	key     []byte // in store.KVRows
	row     row
	staleAt clock.Instant // from when it is kept only within the latest reply

	inJournal, inFamily *list.Element
}

// size returns the most bytes that the change takes in a reply.
func (c *change) size() int {
	size := pairFrame + len(c.key) - c.journal.start + len(c.row.value)
	if c.row.files.Any() {
		size += domain.ListedBytes
	}
	return size
}

func (c *change) charge() int64 { return int64(len(c.key)+len(c.row.value)) + domain.CommandOverhead }

// journals are those of a family.
type journals struct {
	byPrefix index[*journal]
	wheel    domain.Wheel[*journal]
	stirred  domain.Queue[*journal] // that have news for parked watchers
	changes  list.List              // of all journals, oldest first

	prefixBytes, changeBytes int64
}

// position is what a watcher has read of a journal.
type position struct {
	seen      uint64 // the number of a change
	pagesLeft uint32 // 0 unless further pages follow
}

// A cursor is the random id of a journal and a position. The id keeps the cursor of another
// prefix, keyspace, lifetime or node from being understood.
const (
	journalIDSize = 16
	cursorSize    = journalIDSize + 4 + 8
)

// newJournalID returns an id that no other journal has, in this lifetime or another. It does not reveal the seed.
func (d *Domain) newJournalID() [journalIDSize]byte {
	sum := sha256.Sum256(binary.BigEndian.AppendUint64(append([]byte("kv journal"), d.seed[:]...), d.journalsBegun.Add(1)))
	return [journalIDSize]byte(sum[:])
}

func (j *journal) cursor(p position) []byte {
	cursor := append(make([]byte, 0, cursorSize), j.id[:]...)
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(cursor, p.pagesLeft), p.seen)
}

// locate returns the position in a cursor, if the journal has issued it.
func (j *journal) locate(cursor []byte) (p position, issued bool) {
	if len(cursor) != cursorSize || [journalIDSize]byte(cursor) != j.id {
		return position{}, false
	}
	p.pagesLeft, p.seen = binary.BigEndian.Uint32(cursor[journalIDSize:]), binary.BigEndian.Uint64(cursor[journalIDSize+4:])
	return p, p.seen <= j.last
}

// journalOf returns the journal of a prefix, and begins one if necessary. Nil: there is no room.
func (f *family) journalOf(path string, prefix []byte, start int) *journal {
	t := &f.journals
	j := t.byPrefix.get(path, codec.Alias(prefix))
	if j != nil {
		f.keepJournal(j)
		t.trim(j, f.Clock.Now())
		return j
	}
	j = &journal{path: strings.Clone(path), prefix: string(prefix), start: start}
	if t.prefixBytes+j.charge() > f.Limits.KVWatchedBytesMax {
		return nil
	}
	j.id = f.domain.newJournalID()
	f.keepJournal(j)
	t.byPrefix.set(j.path, j.prefix, j)
	t.wheel.Add(j)
	t.prefixBytes += j.charge()
	return j
}

// keepJournal starts the idle time of a journal again.
func (f *family) keepJournal(j *journal) {
	j.idleAt = f.Clock.Now().Add(domain.Ms(f.Limits.KVWatchIdleMs))
}

func (f *family) expireJournals(now clock.Instant) {
	t := &f.journals
	for j := range t.wheel.Expired(now, bounds.StorageSliceMax) {
		if j.watchers.Len() > 0 {
			f.keepJournal(j)
			t.wheel.Add(j)
			continue
		}
		t.clear(j)
		t.byPrefix.remove(j.path, j.prefix)
		t.prefixBytes -= j.charge()
	}
}

// record tells the watchers of a key its new state, when its write is done. It keeps the bytes.
func (f *family) record(path string, key []byte, r row) {
	t := &f.journals
	if t.byPrefix[path] == nil {
		return
	}
	now := f.Clock.Now()
	for j := range t.byPrefix.prefixesOf(path, codec.Alias(key)) {
		t.add(&change{journal: j, key: key, row: r, staleAt: now.Add(domain.Ms(f.Limits.KVWatchIdleMs))})
		t.trim(j, now)
	}
	for t.changeBytes > f.Limits.KVChangesBytesMax {
		t.forget(t.changes.Front().Value.(*change))
	}
}

// recordTransaction is record for all that a transaction has changed. A deleted range resets the
// watchers whose prefix it overlaps, because its keys are not known.
func (f *family) recordTransaction(tx *transaction) {
	t, path := &f.journals, tx.route.Path()
	if t.byPrefix[path] == nil {
		return
	}
	for low, high := range tx.cleared.Scan {
		for j := range t.byPrefix.prefixesOf(path, low) {
			t.clear(j)
		}
		for _, j := range t.byPrefix.between(path, low, high) {
			t.clear(j)
		}
	}
	for _, op := range tx.writes.Scan {
		f.record(path, op.Key, decodeRow(op.Value))
	}
}

func (t *journals) add(c *change) {
	j := c.journal
	if earlier := j.byKey[string(c.key)]; earlier != nil {
		t.remove(earlier)
	}
	if j.byKey == nil {
		j.byKey = map[string]*change{}
	}
	t.advance(j)
	c.number, c.inJournal, c.inFamily = j.last, j.changes.PushBack(c), t.changes.PushBack(c)
	j.byKey[codec.Alias(c.key)] = c
	j.size += c.size()
	t.changeBytes += c.charge()
}

// trim forgets the changes beyond the latest reply, except for recent ones that a watcher may take as pages.
func (t *journals) trim(j *journal, now clock.Instant) {
	for j.size > changesRoom || j.changes.Len() > bounds.KVChangesPageMax {
		oldest := j.changes.Front().Value.(*change)
		if j.paged && now < oldest.staleAt {
			return
		}
		t.forget(oldest)
	}
}

// advance counts a change, of which Serve tells the parked watchers.
func (t *journals) advance(j *journal) {
	j.last++
	if j.watchers.Len() > 0 && !j.stirred {
		j.stirred = true
		t.stirred.Push(j)
	}
}

func (t *journals) remove(c *change) {
	j := c.journal
	j.changes.Remove(c.inJournal)
	t.changes.Remove(c.inFamily)
	delete(j.byKey, codec.Alias(c.key))
	if len(j.byKey) == 0 {
		j.byKey = nil // a map does not shrink
	}
	j.size -= c.size()
	t.changeBytes -= c.charge()
}

// forget drops the oldest change of a journal, so that an earlier cursor gets a reset.
func (t *journals) forget(c *change) {
	c.journal.forgotten = c.number
	t.remove(c)
}

// clear lets every cursor that a journal has issued get a reset.
func (t *journals) clear(j *journal) {
	for j.changes.Len() > 0 {
		t.remove(j.changes.Front().Value.(*change))
	}
	t.advance(j)
	j.forgotten = j.last
}

func (t *journals) due() clock.Instant {
	if t.stirred.Len() > 0 {
		return 0
	}
	return t.wheel.Next()
}
