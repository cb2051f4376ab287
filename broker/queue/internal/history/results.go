package history

import (
	"math"

	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// This file counts and deletes default records, which jobs leave only because they have a result. All of
// them stay equally long, so the order of their expiries is also the order in which they give way.

// amount is how much there is of default records, or how much of them must go.
type amount struct{ count, bytes, fileBytes int64 }

func (a *amount) add(e rows.ResultExpiry, sign int64) {
	a.count, a.bytes, a.fileBytes = a.count+sign, a.bytes+sign*e.Bytes(), a.fileBytes+sign*int64(e.FileBytes)
}

func (a amount) positive() bool { return max(a.count, a.bytes, a.fileBytes) > 0 }

// size is the extent of one default record, or the most that one may have.
type size struct{ bytes, fileBytes int64 }

func sizeOf(e rows.ResultExpiry) size { return size{e.Bytes(), int64(e.FileBytes)} }

func (a size) exceeds(b size) bool { return a.bytes > b.bytes || a.fileBytes > b.fileBytes }

// join returns the smallest size that neither exceeds.
func (a size) join(b size) size { return size{max(a.bytes, b.bytes), max(a.fileBytes, b.fileBytes)} }

// results counts the default records. It takes none of the index's memory from jobs.
type results struct {
	amount
	earliestMs uint64 // none expires before
	largest    size   // none exceeds it
	byPath     map[string]uint64
}

// AddResult counts a default record.
func (x *Index) AddResult(e rows.ResultExpiry) {
	x.results.add(e, 1)
	x.results.byPath[e.Path]++
	x.results.largest = x.results.largest.join(sizeOf(e))
	x.results.earliestMs = min(x.results.earliestMs, e.AtMs)
}

// DropResult undoes AddResult.
func (x *Index) DropResult(e rows.ResultExpiry) {
	switch x.results.byPath[e.Path] {
	case 0: // its expiry row is missing, which the check of the data reports
		return
	case 1:
		delete(x.results.byPath, e.Path)
	default:
		x.results.byPath[e.Path]--
	}
	x.results.add(e, -1)
}

// Results returns the number of default records.
func (x *Index) Results() int64 { return x.results.count }

// Finished returns how many records of both kinds a queue has.
func (x *Index) Finished(path string) uint64 { return x.Count(path) + x.results.byPath[path] }

// NoteResult counts a default record whose batch can be read.
func (s *Sweeper) NoteResult(e rows.ResultExpiry) {
	earlier := e.AtMs < s.index.results.earliestMs
	s.index.AddResult(e)
	s.family.Store.ReportSpare(s.index.results.bytes)
	if earlier || !s.Links().Filed() || !s.running && s.resultExcess().positive() {
		s.Schedule()
	}
}

// resultRoom returns the room that all default records share.
func (s *Sweeper) resultRoom() size {
	return size{s.family.Store.SpareRoom(), s.family.Limits.AttachmentFamilyBytesMax}
}

// resultExcess returns how much of the default records exceeds the limits.
func (s *Sweeper) resultExcess() amount {
	x, limits := &s.index.results, s.family.Limits
	if x.count == 0 {
		return amount{}
	}
	room := s.resultRoom()
	return amount{
		count:     max(s.index.count+x.count-limits.QueueRecordsMax, int64(len(x.byPath))-limits.QueuesPerFamilyMax),
		bytes:     x.bytes - room.bytes,
		fileBytes: x.fileBytes - room.fileBytes,
	}
}

// startResultSweep deletes default records. Those that would not fit even alone go first, so that they displace no others.
func (s *Sweeper) startResultSweep(until uint64, excess amount) {
	x, room := &s.index.results, s.resultRoom()
	from, largest := x.earliestMs, x.largest
	s.running = true
	if excess.positive() && largest.exceeds(room) {
		x.largest = size{}
		s.family.Then(func() { s.sweepOversized(from, room, largest, limitOf(excess)) })
		return
	}
	x.earliestMs = math.MaxUint64
	s.family.Then(func() { s.sweepResults(from, until, excess) })
}

// sweepOversized deletes a slice of the default records that each exceed the room. None expires before from, or exceeds
// largest. It may read the keys of all records, but those that are to stay take less space than one that it looks for.
func (s *Sweeper) sweepOversized(from uint64, room, largest size, limit string) {
	var due []rows.ResultExpiry
	var err error
	f, left, early := s.family, size{}, evictions{}
	low, high := store.QueueResultExpiries.At(f.Number, "", from), store.QueueResultExpiries.End(f.Number, "")
	for key := range f.Store.Scan(low, high, false, &err) {
		switch e, ok := rows.DecodeResultExpiry(store.Split(key)); {
		case !ok: // the check of the data reports it
		case sizeOf(e).exceeds(room):
			due = append(due, e)
			early.add(e.Path, e.ID, e.AtMs)
		default:
			left = left.join(sizeOf(e))
		}
		if len(due) == bounds.StorageSliceMax {
			break
		}
	}
	if err != nil || len(due) == bounds.StorageSliceMax {
		left = largest
	}
	s.eraseResults(s.mark(early), due, store.Buffered, func() {
		s.index.results.largest = s.index.results.largest.join(left)
		s.noteMarks(early)
		s.reportEvictedResults(len(due), limit)
		s.proceed(err == nil)
	})
}

// sweepResults deletes a slice of the oldest default records: those that expire until a time, and at least the excess.
// None expires before from.
func (s *Sweeper) sweepResults(from, until uint64, excess amount) {
	var due []rows.ResultExpiry
	var err error
	f, next, early := s.family, uint64(math.MaxUint64), evictions{}
	evicted, limit := 0, limitOf(excess)
	low, high := store.QueueResultExpiries.At(f.Number, "", from), store.QueueResultExpiries.End(f.Number, "")
	for key := range f.Store.Scan(low, high, false, &err) {
		e, ok := rows.DecodeResultExpiry(store.Split(key))
		if !ok {
			continue // the check of the data reports it
		}
		if len(due) == bounds.StorageSliceMax || e.AtMs > until && !excess.positive() {
			next = e.AtMs
			break
		}
		due = append(due, e)
		excess.add(e, -1)
		if e.AtMs > until {
			early.add(e.Path, e.ID, e.AtMs)
			evicted++
		}
	}
	if err != nil {
		next = from
	}
	s.eraseResults(s.mark(early), due, store.Buffered, func() {
		s.index.results.earliestMs = min(s.index.results.earliestMs, next)
		s.noteMarks(early)
		s.reportEvictedResults(evicted, limit)
		s.proceed(err == nil && (len(due) > 0 || next < math.MaxUint64 || !s.resultExcess().positive()))
	})
}

// limitOf names the limit that causes an excess.
func limitOf(excess amount) string {
	switch {
	case excess.bytes > 0:
		return "storage_quota or the free space leaves them no more room"
	case excess.fileBytes > 0:
		return "attachment_family_bytes_max is reached"
	}
	return "queue_records_max is reached, or more than queues_per_family_max queues have results"
}

// reportEvictedResults counts default records that were deleted before their time, and warns of that now and then.
func (s *Sweeper) reportEvictedResults(n int, reason string) {
	s.metrics.ResultsEvictedTotal.Add(float64(n))
	if f := s.family; n > 0 && s.resultWarning.Take(f.Clock.Now()) {
		f.Then(func() {
			f.Log.Warn("results of jobs are deleted early", "family", f.Number, "reason", reason,
				"remedy", "send jobs whose results nobody reads with a keep_finished of 0, or raise the limit")
		})
	}
}
