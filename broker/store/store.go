// Package store puts the durable changes of a broker into one order, and makes many of them durable with one flush (storage.md).
//
// A domain submits a change during the turn of its family and goes on. One goroutine hands all that has gathered to the engine, and calls
// back in the same order. Package disk has the engine for a directory.
package store

import (
	"errors"
	"log/slog"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/store/filestore"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/metrics"
)

// Change is a batch with what follows from it. Without a batch it only waits for the changes before it. Its functions may be nil; they are
// called by the goroutine of the store and must not wait for it.
type Change struct {
	Batch Batch
	// Within is the time in which it is flushed after Done, at most storage_flush_ms. With 0, Done follows the flush.
	Within  time.Duration
	Done    func() // it can be read
	Settled func() // after the Done of every change that can be read
	Flushed func() // after Done
}

// Buffered is the longest Change.Within.
const Buffered = time.Duration(clock.Never)

// Need is what a request asks of the store.
type Need uint8

// The needs. Each includes those before it.
const (
	Reading Need = iota
	Removing
	Adding
)

// ReserveShare is the part of a file system that its reserve takes at most (ST-06).
const ReserveShare = 10

// spaceAge is for how long, and spaceBytes for how many written bytes, a look at the free space holds.
const (
	spaceAge   = 100 * time.Millisecond
	spaceBytes = 1 << 20
)

// Store is safe for concurrent use. Nothing may be read or submitted unless Refusal allows it.
type Store struct {
	Reader
	// Log gets the corruption that is found. It may be replaced before Open; by default it discards.
	Log      *slog.Logger
	findings findings

	limits  *bounds.Limits
	clock   clock.Clock
	metrics *metrics.Storage
	fail    func(error)
	engine  Engine
	cache   *cache

	files           *filestore.Store
	sharesFiles     bool       // they belong to a cluster's node
	replicator      Replicator // nil in a single broker
	stopSweep       func()
	unmeasuredFiles atomic.Int64 // bytes

	identity identity
	tenants  tenants
	states   atomic.Pointer[FamilyStateMap]

	closed               atomic.Pointer[string] // why nothing is accepted; nil while it serves
	pending              atomic.Int64           // bytes
	free, reserve, total atomic.Uint64
	fileCeiling          atomic.Int64 // the value of files.Taken at which the measured free space is used up
	measured             atomic.Int64 // clock.Instant
	spaceProbe           Probe        // runs measure for sessions and scrapes
	flusher              sync.WaitGroup
	copying              chan struct{} // held while a backup is written
	ended                chan struct{} // closed at ErrEnded
	flushAlways          bool
	volatile             bool

	mu        sync.Mutex
	work      sync.Cond
	changes   []Change
	submitted uint64        // number of the last change in the one order
	done      uint64        // and of the last whose Done has returned
	writing   clock.Instant // since when; clock.Never between writes
	ending    bool
	gatherer  gatherer
	deferred  deferral
	snapshots map[*Snapshot]clock.Instant
	stalls    uint64 // that the metric has

	// Of the flusher.
	unflushed  int      // batches
	flushed    []func() // that wait for the next flush
	unmeasured int64    // bytes
	timer      clock.Timer
	flushAt    clock.Instant
}

// New returns a store that is not open. fail gets every error of the engine but corruption, and must not return (ST-05).
func New(limits *bounds.Limits, c clock.Clock, m *metrics.Storage, fail func(error)) *Store {
	s := &Store{limits: limits, clock: c, metrics: m, fail: fail, writing: clock.Never, flushAt: clock.Never, snapshots: map[*Snapshot]clock.Instant{}}
	s.work.L, s.copying, s.cache = &s.mu, make(chan struct{}, 1), newCache(limits.KVCacheBytes)
	s.ended, s.files = make(chan struct{}), filestore.New(limits, c)
	s.states.Store(new(FamilyStateMap))
	s.Divide(1, nil)
	s.gatherer.begin(false)
	s.Log = slog.New(slog.DiscardHandler)
	s.Refuse("the store is being opened")
	return s
}

// Refuse sets the reason for which nothing is accepted.
func (s *Store) Refuse(reason string) {
	reason = "storage unavailable: " + reason
	s.closed.Store(&reason)
}

// Loader is a domain with data in the store.
type Loader interface {
	// Load reads what the domain keeps in memory, before the first request.
	Load() error
}

// Open takes over an engine, and accepts requests when the domains are loaded. Close must follow either way.
func (s *Store) Open(e Engine, domains ...Loader) error {
	opening := s.closed.Load()
	s.engine, s.Reader = e, Reader{e, s, present}
	s.volatile = e.Stats().Kind == "memory"
	if err := s.loadIdentity(); err != nil {
		return err
	}
	if err := s.loadFamilyStates(); err != nil {
		return err
	}
	e.OnCorruption(func(c *Corruption) { _ = s.checked(c) }) // no request waits for it
	s.measure()
	s.flusher.Go(s.run)
	if err := s.openFiles(); err != nil {
		return err
	}
	for _, d := range domains {
		if err := d.Load(); err != nil {
			return err
		}
	}
	s.closed.CompareAndSwap(opening, nil) // unless the lifetime has ended meanwhile
	return nil
}

// Fail ends the process for an error that is not nil (ST-05).
func (s *Store) Fail(err error) {
	if err != nil {
		s.fail(err)
		panic(err)
	}
}

// Refusal returns why a request is not accepted now, or the empty text. For Adding it may ask the file system, so the caller holds no lock.
// It ignores quotas and shares; requests of a family ask Tenant.Refusal.
func (s *Store) Refusal(need Need) string {
	return s.refusal(need, s.pending.Load() > s.limits.StoragePendingBytesMax)
}

// SpaceRefusal is the Refusal for Removing without storage_pending_bytes_max, for a write too small and rare to add to a backlog.
func (s *Store) SpaceRefusal() string { return s.refusal(Removing, false) }

// Available is Refusal as an error, for the requests of an operator.
func (s *Store) Available(need Need) error {
	if reason := s.Refusal(need); reason != "" {
		return errors.New(reason)
	}
	return nil
}

// refusal is Refusal; behind reports whether storage_pending_bytes_max leaves the caller no room.
func (s *Store) refusal(need Need, behind bool) string {
	switch reason := s.closed.Load(); {
	case reason != nil:
		return *reason
	case need >= Removing && behind:
		return "storage behind: storage_pending_bytes_max is reached"
	case need == Adding && s.full():
		return textReserve
	case need >= Removing && s.engine.Exhausted():
		return "storage full: there is no space even for deletes; free some on the file system"
	case need >= Removing && s.exceedsRoom(s.pending.Load()):
		return textBehind
	case need == Removing && s.free.Load() < s.reserve.Load()/2 && s.hasSnapshots():
		return "storage full: a read-only transaction or a backup pins deleted data"
	}
	return ""
}

// writeRoom is how many times its size a change can take, in logs, tables and their list, until the engine has merged it with the rest.
const writeRoom = 8

const (
	textReserve = "storage full: less than storage_reserve_bytes is free"
	textBehind  = "storage behind: free space is too low to accept more while writes are pending"
)

// IsFull reports whether the reason of a refusal is a lack of space, which waiting for the store does not end.
func IsFull(refusal string) bool { return strings.HasPrefix(refusal, "storage full") }

// exceedsRoom is false for the size of one request, so that there is always a way to remove data (ST-06).
func (s *Store) exceedsRoom(bytes int64) bool {
	return bytes > bounds.RecordValueMax && s.free.Load() < writeRoom*uint64(bytes)
}

// NoRoom returns why the free space is too small for a batch, or the empty text. It is called in the turn that submits the batch.
func (s *Store) NoRoom(b Batch) string {
	switch size := b.size(); {
	case len(b) == 0:
	case s.exceedsRoom(size):
		return "storage full: free space is too low for a change of this size"
	case s.exceedsRoom(size + s.pending.Load()):
		return textBehind
	}
	return ""
}

func (s *Store) hasSnapshots() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.snapshots) > 0
}

// full is ST-06.
func (s *Store) full() bool {
	s.refreshSpace()
	return s.belowReserve()
}

// refreshSpace measures the free space, unless the last measurement still holds.
func (s *Store) refreshSpace() {
	if now, last := s.clock.Now(), s.measured.Load(); now.Sub(clock.Instant(last)) >= spaceAge && s.measured.CompareAndSwap(last, int64(now)) {
		s.spaceProbe.Run(s.measure)
	}
}

// belowReserve is full without a new measurement.
func (s *Store) belowReserve() bool { return s.aboveReserve() < s.pending.Load() }

// aboveReserve returns the free space above the reserve, less what files have taken or booked since it was measured.
// It is negative if the reserve is in use.
func (s *Store) aboveReserve() int64 {
	return s.fileCeiling.Load() - s.files.Taken() - int64(s.reserve.Load())
}

func (s *Store) measure() {
	written := s.files.Written() // first, so that a write that completes meanwhile is not missed
	free, total := s.engine.Space()
	s.fileCeiling.Store(written + int64(min(free, plenty)))
	s.free.Store(free)
	s.total.Store(total)
	s.reserve.Store(Reserve(s.limits, total))
	if free < s.reserve.Load() {
		s.files.Reclaim()
	}
	s.shedSpare()
}

// Reserve returns the reserve of a file system with a total size (ST-06).
func Reserve(limits *bounds.Limits, total uint64) uint64 {
	if total == Unlimited {
		return 0
	}
	return min(uint64(limits.StorageReserveBytes), total/ReserveShare)
}

// Submit gives a change the next place in the one order (ST-02). It does not wait.
func (s *Store) Submit(c Change) {
	s.countPending(c.Batch)
	s.mu.Lock()
	s.changes = append(s.changes, c)
	s.submitted++
	enough := s.prompt() >= s.gatherer.expected
	s.mu.Unlock()
	if enough {
		s.work.Signal()
	}
}

func (s *Store) countPending(batch Batch) {
	size := batch.size()
	s.pending.Add(size)
	s.tenants.queued.Add(batch.Family(), size)
}

// Flush returns when all that was submitted is flushed. It is for operators, not for the turn of a family. Its only error is ErrEnded.
func (s *Store) Flush() error {
	done := make(chan struct{})
	s.Submit(Change{Flushed: func() { close(done) }})
	return s.Await(done)
}

// run is the flusher.
func (s *Store) run() {
	var group []Change
	for {
		s.mu.Lock()
		s.done += uint64(len(group))
		s.writing = clock.Never
		s.gather()
		for s.prompt() == 0 && !s.ending {
			s.work.Wait()
		}
		s.mu.Unlock()
		runtime.Gosched() // the session that wakes the flusher puts it ahead of those that are about to submit, and could share this flush
		s.mu.Lock()
		group, s.changes, s.writing = s.changes, group[:0], s.clock.Now()
		s.deferred.count = 0
		ending := s.ending
		s.mu.Unlock()
		s.write(group, ending)
		if len(group) == 0 {
			return
		}
		s.gatherer.noteAnswered(group)
		clear(group)
	}
}

// write applies a group of changes, flushes if one of them needs it, and calls back.
func (s *Store) write(group []Change, flush bool) {
	within, bytes := time.Duration(s.limits.StorageFlushMs)*time.Millisecond, int64(0)
	batches := make([]Batch, 0, len(group))
	for _, c := range group {
		within, bytes = min(within, c.Within), bytes+c.Batch.size()
		if len(c.Batch) > 0 {
			batches = append(batches, c.Batch)
		}
		if c.Flushed != nil {
			s.flushed = append(s.flushed, c.Flushed)
		}
	}
	if len(batches) > 0 {
		s.makeRoom(bytes)
	}
	s.apply(batches, flush || within == 0 || s.flushAlways)
	if s.hasEnded() {
		return
	}
	s.flushWithin(within)
	s.account(bytes)
	s.tenants.noteWritten(group)
	for _, c := range group {
		if c.Done != nil {
			c.Done()
		}
	}
	for _, c := range group {
		if c.Settled != nil {
			c.Settled()
		}
	}
	if s.unflushed == 0 {
		for _, f := range s.flushed {
			f()
		}
		s.flushed = nil
	}
}

// makeRoom lets the engine catch up before a write would take half of the reserve. A removal takes space before it frees any, and can be
// written faster than it is merged (ST-06).
func (s *Store) makeRoom(bytes int64) {
	for s.free.Load() < s.reserve.Load()/2+writeRoom*uint64(bytes) {
		s.apply(nil, true) // what is answered already must not wait (ST-03)
		rested := s.engine.Rest()
		if s.measure(); !rested || s.hasEnded() {
			return
		}
	}
}

func (s *Store) apply(batches []Batch, flush bool) {
	if s.hasEnded() {
		return
	}
	s.unflushed += len(batches)
	if flush = flush && s.unflushed > 0; !flush && len(batches) == 0 {
		return
	}
	began, onDisk := s.clock.Now(), time.Now()
	changesFiles := ChangesFiles(batches)
	if changesFiles {
		s.countOwners(batches)
	}
	s.cache.around(batches, func() { s.endOrFail(s.engine.Apply(batches, flush)) })
	if changesFiles {
		s.files.Changed()
	}
	if flush {
		s.gatherer.took = time.Since(onDisk)
		s.metrics.FlushSeconds.Observe(s.clock.Now().Sub(began).Seconds())
		s.metrics.FlushBatches.Observe(float64(s.unflushed))
		s.unflushed = 0
	}
}

// flushWithin sets the timer for what is not flushed. Half of the time is left to the disk.
func (s *Store) flushWithin(d time.Duration) {
	at := s.clock.Now().Add(d / 2)
	if s.unflushed > 0 && at >= s.flushAt {
		return
	}
	if s.flushAt != clock.Never {
		s.timer.Stop()
		s.flushAt = clock.Never
	}
	if s.unflushed > 0 {
		s.flushAt, s.timer = at, clock.At(s.clock, at, func() { s.Submit(Change{}) })
	}
}

// account notes bytes as written.
func (s *Store) account(bytes int64) {
	if s.unmeasured += bytes; s.unmeasured >= spaceBytes || s.free.Load() < s.reserve.Load()+spaceBytes {
		s.unmeasured = 0
		if s.measure(); s.free.Load() < s.reserve.Load() {
			s.engine.Reclaim()
		}
	}
	s.pending.Add(-bytes)
}

// Idle is as domain.Domain.Idle.
func (s *Store) Idle() (mark uint64, idle bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.submitted, s.done+uint64(s.deferred.count) == s.submitted
}

// Close flushes and closes the engine. Nothing reads any more.
func (s *Store) Close() {
	s.Refuse("the broker is shutting down")
	if s.engine != nil {
		s.engine.StopWaiting()
	}
	s.closeFiles()
	s.mu.Lock()
	s.ending = true
	if s.deferred.timer != nil {
		s.deferred.timer.Stop()
	}
	s.mu.Unlock()
	s.work.Signal()
	s.flusher.Wait()
	for snapshot := range s.snapshots { // of transactions whose sessions were not closed
		snapshot.Close()
	}
	if s.engine != nil {
		s.Fail(s.engine.Close())
	}
}

// Status describes the store.
func (s *Store) Status() adminapi.Storage {
	if reason := s.Refusal(Reading); reason != "" {
		return adminapi.Storage{Kind: "none", Problem: reason}
	}
	stats, problem := s.engine.Stats(), s.Refusal(Adding)
	free := s.free.Load()
	if free == Unlimited {
		free = 0
	}
	return adminapi.Storage{
		Kind: stats.Kind, Problem: problem, Corruption: s.findings.text(),
		Bytes: stats.Bytes + uint64(s.files.Total().Bytes), Files: stats.Files, FreeBytes: free, ReserveBytes: s.reserve.Load(), DataID: s.DataID(),
	}
}

// Sample brings the metrics up to date.
func (s *Store) Sample() {
	if s.Refusal(Reading) != "" {
		return
	}
	m, status, stats, now := s.metrics, s.Status(), s.engine.Stats(), s.clock.Now()
	m.Open.Set(1)
	if stats.FlushBlocking {
		m.FlushBlocking.Set(1)
	} else {
		m.FlushBlocking.Set(0)
	}
	m.Bytes.Set(float64(status.Bytes))
	m.Files.Set(float64(status.Files))
	m.FreeBytes.Set(float64(status.FreeBytes))
	m.ReserveBytes.Set(float64(status.ReserveBytes))
	m.PendingBytes.Set(float64(s.pending.Load()))
	s.mu.Lock()
	defer s.mu.Unlock()
	m.WriteStallsTotal.Add(float64(stats.Stalls - s.stalls))
	s.stalls = stats.Stalls
	m.WritingSeconds.Set(now.Sub(min(now, s.writing)).Seconds())
	oldest := now
	for _, taken := range s.snapshots {
		oldest = min(oldest, taken)
	}
	m.OldestSnapshotSeconds.Set(now.Sub(oldest).Seconds())
}
