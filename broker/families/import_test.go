package families_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/backup"
)

// resume reads the last record with a stored position.
func (s *site) resume(family uint32, dataID uint64) (err error) {
	for _, err = range s.connect(family).Stream().Read(events, &fitz.ReadOptions{From: 3, DataID: dataID}).All(s.t.Context()) {
	}
	return err
}

// numbers returns a new message id, version and fencing token of a family.
func (s *site) numbers(family uint32) [3]uint64 {
	s.t.Helper()
	c, ctx := s.connect(family), s.t.Context()
	defer c.Close()
	id, err := c.Queue().Send(ctx, "queue://acme/app/probe", nil, nil)
	s.must(err)
	version, err := c.KV().Set(ctx, "kv://acme/app/probe", "probe", nil, nil)
	s.must(err)
	lease, err := c.Lease().Acquire(ctx, "lease://acme/app/probe", time.Minute, nil)
	s.must(err)
	return [3]uint64{id, version, lease.FencingToken()}
}

// ST-42, ST-43, ST-45, ST-46
func TestFamilyMovesBesideAnotherWithTheSameIDs(t *testing.T) {
	t.Parallel()
	target, source := newSite(t), newSite(t)
	target.restart(broker.WithFailover(0)) // so that it stores fencing tokens, and begins with lower ones
	source.restart(broker.WithFailover(0))
	source.fill(1, "moved")
	source.fill(3, "stays")
	target.fill(1, "native")
	moved, stays, native := source.contents(1), source.contents(3), target.contents(1)
	for range 3 { // each start skips a block of every counter
		source.numbers(1)
		source.restart(broker.WithFailover(0))
	}
	before, dataID := source.numbers(1), source.Status().Storage.DataID

	target.ok(freeze, "number=2", nil)
	source.ok(freeze, "number=1", nil)
	export := source.ok(exportPath, "number=1", nil)
	if bytes.Contains(export, payload("keystays0", 10)) {
		t.Error("the export has a value of another family")
	}
	target.ok(importPath, "number=2&move=true", export)
	if _, err := target.dial(2, "app"); err == nil {
		t.Error("the import has thawed the family")
	}
	target.ok(thaw, "number=2", nil)
	for range 2 {
		target.expectContents(2, moved)
		target.expectContents(1, native)
		target.must(target.resume(2, dataID))
		for i, n := range target.numbers(2) {
			if n <= before[i] {
				t.Errorf("number %d goes from %d to %d", i, before[i], n)
			}
		}
		target.restart(broker.WithFailover(0))
	}
	target.restart() // a new leader holds groups back
	for family, label := range map[uint32]string{1: "native", 2: "moved"} {
		delivered, err := target.connect(family).Queue().Receive(t.Context(), jobs, &fitz.ReceiveOptions{Count: 4, Reservation: time.Minute})
		target.must(err)
		if !bytes.Equal(delivered[0].Body, payload("job"+label+"0", 10)) {
			t.Errorf("family %d gets the wrong body", family)
		}
	}
	id, err := target.connect(2).Queue().Send(t.Context(), jobs, nil, &fitz.SendOptions{Key: "0"})
	if !strings.Contains(strings.Join(moved, ""), fmt.Sprint(jobs, " ", id, " ")) || err != nil {
		t.Errorf("a repeated idempotency key gets the id %d, %v", id, err)
	}

	source.fails(drop, "number=3", nil, "family.not_frozen", "freeze")
	source.ok(drop, "number=1", nil)
	source.restart()
	source.fails(thaw, "number=1", nil, "family.empty", "repeat the import")
	if overview := source.ok(settings.AdminPathOverview, "", nil); bytes.Contains(overview, []byte("frozen")) {
		t.Errorf("a family that has moved away needs no attention: %s", overview)
	}
	source.ok(thaw, "number=1&empty=true", nil)
	source.ok(settings.AdminPathRevocationRemove, "family=1&claim=sub&value=moved", nil)
	source.expectContents(1, source.contents(2))
	source.expectContents(3, stays)
	if err := source.resume(1, dataID); !errors.Is(err, fitz.ErrStreamLogReplaced) || source.tenant(1).DataID == 0 {
		t.Errorf("a position in the dropped family: %v", err)
	}
}

// ST-43, ST-45
func TestOneFamilyIsRestoredFromAFullBackup(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.fill(1, "other")
	s.fill(2, "restored")
	want, dataID := s.contents(2), s.Status().Storage.DataID
	whole := s.ok(settings.AdminPathBackup, "", nil)
	for _, family := range []uint32{1, 2} {
		s.must(s.connect(family).KV().Put(t.Context(), keys, "0", []byte("later"), nil))
	}
	other := s.contents(1)
	s.ok(freeze, "number=2", nil)
	s.fails(importPath, "number=2", whole, "family.not_empty", "tenant 2, ")
	s.ok(drop, "number=2", nil)
	s.fails(importPath, "number=2&move=true", whole, "import.invalid", "export of a frozen tenant")
	s.ok(importPath, "number=2", whole) // while the dropped files are not swept yet
	s.ok(thaw, "number=2", nil)
	s.ok(importPath, "number=3&from=2", whole) // which is not frozen, and serves at once
	for range 2 {
		s.expectContents(1, other)
		s.expectContents(2, want)
		s.expectContents(3, want)
		s.must(s.resume(1, dataID))
		if err := s.resume(2, dataID); !errors.Is(err, fitz.ErrStreamLogReplaced) {
			t.Errorf("a position from before the restore: %v", err)
		}
		s.restart()
	}
	s.ok(freeze, "number=2", nil)
	s.ok(settings.AdminPathRevocationAdd, "family=2&claim=sub&value=leaked", nil)
	s.ok(drop, "number=2", nil)
	s.ok(importPath, "number=2", whole)
	s.ok(thaw, "number=2", nil)
	if _, err := s.dial(2, "leaked"); !errors.Is(err, fitz.ErrAuthRejected) {
		t.Errorf("a subject that was revoked after the backup: %v", err)
	}
	if n := s.numbers(2); min(n[0], n[1]) < uint64(time.Now().Add(-time.Hour).UnixMicro()) {
		t.Errorf("the numbers %v may have been issued after the backup", n)
	}
}

// rewrite returns an intact copy of an export in which change has seen each pair. It leaves out those for which that returns nil.
func rewrite(t *testing.T, export []byte, format int, change func(key, value []byte) []byte) []byte {
	t.Helper()
	r, err := backup.NewReader(bytes.NewReader(export))
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	err = errors.Join(backup.Write(&out, format, func(yield func(key, value []byte) bool) {
		yield(r.Export.Pair())
		err = r.Each(func(key, value []byte) error {
			if value = change(key, value); value != nil {
				yield(key, value)
			}
			return nil
		})
	}), err)
	if err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

// ST-44
func TestBadImportChangesNothing(t *testing.T) {
	t.Parallel()
	want, export := exported(t)
	s, latest := newSite(t), store.Formats().Latest()
	s.fill(1, "native")
	native, empty, numbers := s.contents(1), s.contents(2), s.numbers(1)
	random := rand.New(rand.NewPCG(1, 2))
	for _, at := range []int{0, 20, 100, 1000, 60_000, len(export) / 2, len(export) - 40, len(export) - 1} {
		s.fails(importPath, "number=2&move=true", export[:at], "import.invalid", "nothing was imported")
		flipped := slices.Clone(export)
		flipped[at] ^= 1 << random.IntN(8)
		s.fails(importPath, "number=2&move=true", flipped, "import.invalid", "nothing was imported")
	}
	s.fails(importPath, "number=2", rewrite(t, export, latest+1, func(_, value []byte) []byte { return value }), "import.invalid", "upgrade")
	s.fails(importPath, "number=3", rewrite(t, export, latest, func(key, value []byte) []byte {
		if store.IsFileKey(key) {
			return nil
		}
		return value
	}), "import.invalid", "lacks a file")
	s.fails(importPath, "number=3&move=true", rewrite(t, export, latest, func(key, value []byte) []byte {
		if store.Table(key[0]) == store.Schedules {
			return []byte{0xff}
		}
		return value
	}), "storage.corrupt", "")
	s.fails(importPath, "number=2&from=2", export, "import.invalid", "that of tenant 1")
	s.fails(importPath, "number=1", export, "family.not_empty", "")
	s.fails(importPath, "number=2&move=true", s.ok(exportPath, "number=1", nil), "import.invalid", "frozen")
	if tenant := s.tenant(2); tenant.Frozen || tenant.Importing || tenant.DataID != 0 {
		t.Errorf("%+v", tenant)
	}
	if after := s.numbers(1); after[0] > numbers[0]+1<<20 {
		t.Errorf("the ids have jumped from %d to %d", numbers[0], after[0])
	}
	for range 2 {
		s.expectContents(1, native)
		s.expectContents(2, empty)
		s.restart()
	}
	s.ok(importPath, "number=2", export)
	s.expectContents(2, want)
}

// ST-44
func TestImportThatDoesNotFitChangesNothing(t *testing.T) {
	t.Parallel()
	_, export := exported(t)
	for message, args := range map[string][]string{
		"storage_quota": {"--storage-quota", "2=1MiB"},
		"storage full":  {"--limit", "storage_memory_bytes_max=3000000"},
	} {
		s := newSite(t, append(args, "--storage", "memory")...)
		empty := s.contents(2)
		s.fails(importPath, "number=2&bytes=1000000000000", export, "storage.unavailable", "the import has 1000000000000 bytes")
		s.fails(importPath, "number=2", export, "storage.unavailable", message)
		s.expectContents(2, empty)
		s.must(s.connect(1).KV().Put(t.Context(), keys, "other", nil, nil))
	}
}

// ST-43: the power fails after each write of an import.
//
//fitz:tier bulky
func TestImportIsWholeOrAbsentAfterAPowerCut(t *testing.T) {
	t.Parallel()
	want, export := exported(t)
	s := newSite(t)
	empty := s.contents(2)
	var survivors []*vfs.MemFS
	s.observe(func([]store.Batch) {
		for _, percent := range []int{0, 100} {
			survivors = append(survivors, s.files.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: percent, RNG: rand.New(rand.NewPCG(1, 2))}))
		}
	})
	s.ok(importPath, "number=2", export)
	s.observe(nil)
	outcomes := map[string]int{}
	for _, files := range survivors {
		s.stop()
		s.files = files
		s.check()
		s.start()
		s.await("the removal of the import", func() bool {
			_, err := s.dial(2, "app")
			return err == nil
		})
		if got := s.contents(2); slices.Equal(got, want) {
			outcomes["whole"]++
			continue
		}
		if got := s.contents(2); len(got) != len(empty) { // the revocations may be merged already
			t.Errorf("a part of the import is left:\n%s", strings.Join(got, "\n"))
		}
		s.await("a second import", func() bool {
			status, _ := s.request(importPath, "number=2", bytes.NewReader(export))
			return status != 409
		})
		s.expectContents(2, want)
		outcomes["absent"]++
	}
	if outcomes["whole"] == 0 || outcomes["absent"] < 4 || !strings.Contains(s.log.String(), "an interrupted import was removed") {
		t.Error(outcomes)
	}
}

// ST-43
func TestUnfinishedImportIsInNoBackup(t *testing.T) {
	t.Parallel()
	_, export := exported(t)
	s := newSite(t)
	wrote := make(chan struct{}, 1)
	s.observe(func(batches []store.Batch) {
		if slices.ContainsFunc(slices.Concat(batches...), func(op store.Op) bool { return store.Table(op.Key[0]) == store.QueueMessages }) && len(wrote) == 0 {
			wrote <- struct{}{}
		}
	})
	body, feed := io.Pipe()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		s.request(importPath, "number=2", body)
	}()
	_, err := feed.Write(export[:len(export)-100])
	s.must(err)
	<-wrote
	s.fails(exportPath, "number=2", nil, "family.busy", "")
	s.must(backup.Read(bytes.NewReader(s.ok(settings.AdminPathBackup, "", nil)), func(key, _ []byte) error {
		if backup.FamilyOf(key) == 2 && !bytes.Equal(key, store.FamilyStates.Key(2, "", nil)) {
			t.Errorf("the backup has %q", key)
		}
		return nil
	}))
	feed.CloseWithError(errors.New("the operator has interrupted it"))
	<-ended
	s.await("the removal of the import", func() bool { return !s.tenant(2).Importing })
}

// A follower's index of the queues leaves out a family that is frozen or imported, and the takeover reads those that serve again.
func TestNewLeaderHasTheQueuesOfAnImportedFamily(t *testing.T) {
	t.Parallel()
	want, export := exported(t)
	s := newSite(t)
	s.fill(1, "frozen")
	s.fill(3, "native")
	native := s.contents(3)
	standby := broker.NewStandby(s.config, broker.WithLog(s.logger()))
	defer standby.Close()
	standby.Load(s.engine.Snapshot())
	s.observe(standby.Apply)
	s.fails(importPath, "number=2", export[:len(export)/2], "import.invalid", "")
	s.ok(importPath, "number=2", export)
	s.ok(freeze, "number=1", nil)
	s.restart(broker.WithStandby(standby))
	s.observe(nil)
	s.expectContents(2, want)
	s.expectContents(3, native)
	if ready := s.Status().Queue.Ready; ready != 2*5 || strings.Contains(s.log.String(), "discarded") {
		t.Errorf("%d jobs are ready\n%s", ready, &s.log)
	}
}

// ST-43: more files than one batch of references names, while the sweep removes every file without an owner or a hold.
//
//fitz:tier bulky
func TestImportHoldsItsFilesUntilRowsNameThem(t *testing.T) {
	t.Parallel()
	s, ctx := newSite(t, "--storage", "memory"), t.Context()
	c, body := s.connect(1), payload("large", 66_000)
	for i := range bounds.StorageSliceMax + 40 {
		s.must(c.KV().Put(ctx, keys, fmt.Sprint(i), body, nil))
	}
	export := s.ok(exportPath, "number=1", nil)
	s.stop()
	s = newSite(t, "--storage", "memory", "--limit", "attachment_idle_ms=1000")
	manual := s.onManualClock()
	input, feed := io.Pipe()
	go func() {
		for part := range slices.Chunk(export, 4<<20) {
			_, _ = feed.Write(part) // the answer has any error
			manual.Advance(time.Second)
		}
		feed.Close()
	}()
	if status, answer := s.request(importPath, "number=1", input); status != 200 {
		t.Fatalf("%d %s", status, answer)
	}
	if files := s.Status().Attachments; files.Files != bounds.StorageSliceMax+40 || files.Missing > 0 || s.Load().Files > 0 {
		t.Errorf("%+v, with %d holds", files, s.Load().Files)
	}
}
