package store_test

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/filestore"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const (
	medium    = 70_000
	firstPack = "data/attachments/pack-0000000001"
)

// stored returns how many packs and other files the directory has, and their length.
func stored(w *storetest.World) (packs, others int, length int64) {
	names, _ := w.Disk().List("data/attachments") // it may be missing
	for _, name := range names {
		if stem, open := strings.CutSuffix(name, ".open"); open && slices.Contains(names, stem) {
			continue // a power cut has kept both names of one file
		}
		if info, err := w.Disk().Stat("data/attachments/" + name); err == nil { // or a compaction has just removed it
			length += info.Size()
		}
		if strings.HasPrefix(name, "pack-") {
			packs++
		} else {
			others++
		}
	}
	return packs, others, length
}

// uploadMany stores payloads of medium size, each the noise of its owner's number.
func uploadMany(t *testing.T, w *storetest.World, count int) (files []store.File) {
	for n := range count {
		files = append(files, uploadOwned(t, w, n, noise(uint64(n), medium)))
	}
	return files
}

func nameOf(f store.File) filestore.Name { return filestore.Name{Family: 1, ID: f.ID} }

// T-16: only payloads of medium size are packed, also if there is no memory for them while they are
// uploaded.
func TestMediumFilesSharePacks(t *testing.T) {
	const least, most = bounds.AttachmentPackedBytesMin + 1, bounds.AttachmentPackedBytesMax
	sizes := []int{least - 1, least, fileBlock, 2 * fileBlock, most, most + 1}
	for _, buffer := range []int64{1, filestore.BlockBytes, bounds.AttachmentBufferBytesMax} {
		w := storetest.New(t, storetest.Options{Limits: func(l *bounds.Limits) {
			l.AttachmentBufferBytesMax, l.AttachmentOpenMax, l.AttachmentsPerFamilyMax = buffer, 1, 2
		}})
		var files []store.File
		for n, size := range sizes {
			files = append(files, uploadOwned(t, w, n, noise(uint64(n), size)))
		}
		for _, restart := range []func(){func() {}, func() { w.PowerCut(0) }, func() { w.Restart(0) }} {
			restart()
			if packs, others, _ := stored(w); packs != 1 || others != 2 {
				t.Errorf("with a buffer of %d there are %d packs and %d other files, want 1 and 2", buffer, packs, others)
			}
			for n, size := range sizes {
				expectPayload(t, w, files[n], noise(uint64(n), size))
			}
		}
	}
}

// T-16
func TestUploadsShareASync(t *testing.T) {
	const uploads = 16
	var syncs atomic.Int64
	var w *storetest.World
	w = storetest.New(t, storetest.Options{Before: func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileSyncData && strings.Contains(op.Path, "pack-") && syncs.Add(1) == 1 {
			for w.Store.FileStore().Total().Bytes < uploads*medium && t.Context().Err() == nil { // until all have come
				runtime.Gosched()
			}
		}
		return nil
	}})
	var all sync.WaitGroup
	for n := range uint64(uploads) {
		all.Go(func() { w.Session().Upload(noise(n, medium)) })
	}
	all.Wait()
	if syncs.Load() > uploads/2 {
		t.Errorf("%d uploads took %d syncs", uploads, syncs.Load())
	}
}

// T-16: a cluster's node writes no pack before its format is switched on.
func TestFormatWithoutPacksGetsNone(t *testing.T) {
	w := storetest.New(t, storetest.Options{WithoutPacks: true})
	expectFiles(t, w, uploadMany(t, w, 2)...)
}

// T-18: one payload that stays keeps no space of the others, whether the pack is full, current, or
// from before a restart.
func TestSpaceComesBackBesideALongLivedFile(t *testing.T) {
	for name, between := range map[string]func(*storetest.World){
		"current":   func(*storetest.World) {},
		"restarted": func(w *storetest.World) { w.Restart(0) },
		"full": func(w *storetest.World) {
			for range bounds.AttachmentPackBytes/bounds.AttachmentPackedBytesMax + 1 {
				w.Session().Upload(make([]byte, bounds.AttachmentPackedBytesMax))
			}
			if packs, _, _ := stored(w); packs != 2 {
				t.Errorf("there are %d packs, want a full one and the next", packs)
			}
		},
	} {
		w := storetest.New(t, storetest.Options{})
		files := uploadMany(t, w, 8)
		between(w)
		disown(w, 0, 3, 0)
		disown(w, 4, 8, 0)
		w.Advance(fileIdle - 1)
		expectPayload(t, w, files[0], noise(0, medium))
		w.Advance(2 * fileIdle)
		if _, _, length := stored(w); length > medium*11/10 {
			t.Errorf("%s: one payload of %d bytes keeps %d", name, medium, length)
		}
		w.PowerCut(0)
		expectPayload(t, w, files[3], noise(3, medium))
		disown(w, 3, 4, 0)
		w.Advance(2 * fileIdle)
		if expectFiles(t, w); w.Store.FileStore().Total() != (filestore.Usage{}) || w.Clock.Pending() > 0 {
			t.Errorf("%s: left are %+v and %d timers", name, w.Store.FileStore().Total(), w.Clock.Pending())
		}
	}
}

// T-17: a payload that a compaction has moved counts until its last owner is gone.
func TestMovedFileKeepsItsOwners(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	files := uploadMany(t, w, 8)
	own(w, 8, store.Files{Body: files[7]}, 0)
	disown(w, 0, 7, 0)
	w.Advance(3 * fileIdle)
	if _, _, length := stored(w); length > medium*11/10 {
		t.Fatalf("the packs have %d bytes, so none was compacted", length)
	}
	for i, want := range []int64{medium, 0} {
		disown(w, 7+i, 8+i, 0)
		w.Settle()
		if got := w.Store.FileStore().Usage(1).CountedBytes(); got != want {
			t.Errorf("with %d of 2 owners %d bytes count, want %d", 1-i, got, want)
		}
	}
}

// T-18: a removed payload that is still in its pack after a restart counts for nothing, and is
// removed again.
func TestRemovedFileDoesNotOutlastARestart(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	files := uploadMany(t, w, 8)
	disown(w, 0, 1, 0)
	w.Advance(2 * fileIdle)
	w.Restart(0)
	if got := w.Store.FileStore().Total().CountedBytes(); got != 7*medium {
		t.Errorf("%d bytes count, want those of 7 payloads", got)
	}
	w.Advance(fileIdle * 3 / 2)
	if _, code := w.Session().Download(files[0].ID); code != wire.CodeAttachmentNotFound {
		t.Errorf("the download gives %v", code)
	}
}

// T-18: readers and a snapshot keep their payloads while compactions move them.
func TestFilesAreReadWhileTheyMove(t *testing.T) {
	w := storetest.New(t, storetest.Options{Limits: func(l *bounds.Limits) { l.AttachmentOpenMax = 1 }})
	files := uploadMany(t, w, 2)
	snapshot := w.Store.Snapshot()
	defer snapshot.Close()
	disown(w, 1, 2, 0)
	var readers sync.WaitGroup
	var done atomic.Bool
	for n, file := range files {
		readers.Go(func() {
			for want := noise(uint64(n), medium); !done.Load(); {
				if got, code, _ := w.Store.For(1).ReadFile(t.Context(), file); code != 0 || !bytes.Equal(got, want) {
					t.Errorf("a read gives %v and %d bytes", code, len(got))
					return
				}
			}
		})
	}
	for range 10 {
		w.Session().Upload(noise(9, medium))
		w.Advance(2 * fileIdle)
	}
	done.Store(true)
	readers.Wait()
}

// T-17: what counts follows the owners exactly, also if one group of changes has many for one
// reference.
func TestOnlyFilesWithAnOwnerCount(t *testing.T) {
	const owners = 5
	eachSeed(t, func(tb testing.TB, seed uint64) {
		random, w := rand.New(rand.NewPCG(seed, 0)), storetest.New(tb, storetest.Options{Memory: seed%2 == 0})
		files := []store.File{w.Session().Upload(noise(0, 9)), w.Session().Upload(noise(1, medium)), w.Session().Upload(noise(2, medium+1))}
		var named [owners]store.File
		for n, file := range files {
			named[n] = file
			own(w, n, store.Files{Body: file}, 0)
		}
		for range 8 {
			w.Stall()
			for range 1 + random.IntN(6) {
				if n := random.IntN(owners); random.IntN(2) == 0 {
					named[n] = files[random.IntN(len(files))]
					own(w, n, store.Files{Body: named[n]}, 0)
				} else {
					to := min(n+1+random.IntN(3), owners)
					clear(named[n:to])
					disown(w, n, to, 0)
				}
			}
			w.Resume()
			var bytes, names int64
			for _, file := range files {
				if slices.Contains(named[:], file) {
					bytes += int64(file.Size)
				}
			}
			if slices.Contains(named[:], files[0]) { // the others are of medium size
				names = 1
			}
			if got := w.Store.FileStore().Usage(1); got.CountedBytes() != bytes || got.CountedNames() != names {
				tb.Fatalf("%d bytes and %d names count, want %d and %d", got.CountedBytes(), got.CountedNames(), bytes, names)
			}
		}
	})
}

// T-17
func TestFinishedWorkLeavesTheQuotaFree(t *testing.T) {
	w := storetest.New(t, storetest.Options{Quotas: store.Quotas{1: 4 * medium}, Limits: func(l *bounds.Limits) {
		l.AttachmentsPerFamilyMax, l.AttachmentFamilyBytesMax = 1, 2*medium
	}})
	for n := range 12 {
		uploadOwned(t, w, 1, noise(uint64(n), []int{9, medium}[n%2]))
		disown(w, 1, 2, 0)
		w.Settle()
	}
	uploadMany(t, w, 2)
	if _, code := w.Session().TryUpload(noise(0, medium)); code != wire.CodeAttachmentFull {
		t.Errorf("an upload beyond the limit gives %v", code)
	}
}

// T-17: a file without an owner is no way around a limit, neither by reading it for ever nor by
// naming it again.
func TestReleasedFileCountsWhenItIsUsedAgain(t *testing.T) {
	for name, o := range map[string]storetest.Options{
		"attachment_family_bytes_max": {Limits: func(l *bounds.Limits) { l.AttachmentFamilyBytesMax = medium * 3 / 2 }},
		"storage_quota":               {Quotas: store.Quotas{1: medium * 3 / 2}},
	} {
		w := storetest.New(t, o)
		first := uploadOwned(t, w, 1, noise(1, medium))
		disown(w, 1, 2, 0)
		w.Settle()
		uploadOwned(t, w, 2, noise(2, medium))
		if code := own(w, 1, store.Files{Body: first}, 0); code != wire.CodeAttachmentFull {
			t.Errorf("%s: naming a file without room for it gives %v", name, code)
		}
		disown(w, 2, 3, 0)
		w.Settle()
		if code := own(w, 1, store.Files{Body: first}, 0); code != 0 {
			t.Errorf("%s: naming a file with room for it gives %v", name, code)
		}
		disown(w, 1, 2, 0)
		w.Settle()
		second := uploadOwned(t, w, 2, noise(2, medium))
		disown(w, 2, 3, 0)
		for range 3 {
			w.Advance(fileIdle / 2)
			expectPayload(t, w, first, noise(1, medium))
			expectPayload(t, w, second, noise(2, medium))
		}
		if code := own(w, 1, store.Files{Body: first}, 0); code != wire.CodeAttachmentFull {
			t.Errorf("%s: naming one of two files that reads keep gives %v", name, code)
		}
		if _, code := w.Session().TryUpload(noise(3, medium)); code != wire.CodeAttachmentFull {
			t.Errorf("%s: an upload beside a file that reads keep gives %v", name, code)
		}
	}
}

// smallDisk has a number of bytes for attachments, which a test sets.
type smallDisk struct {
	vfs.FS
	w    **storetest.World
	room *atomic.Int64
}

const smallDiskBytes = 16 << 20 // so that a pack takes six payloads of 40 kB

func (d smallDisk) free() int64 {
	if *d.w == nil {
		return d.room.Load()
	}
	_, _, length := stored(*d.w)
	return max(d.room.Load()-length, 0)
}

func (d smallDisk) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: uint64(d.free()), TotalBytes: smallDiskBytes}, nil
}

// T-18, ST-06: on a full disk every removed payload gives its space back, and the copies never take
// all that is free.
func TestFullDiskGetsBackTheSpaceOfEachRemovedFile(t *testing.T) {
	const count, size, record = 20, 40_000, 40_960
	var w *storetest.World
	var room atomic.Int64
	room.Store(smallDiskBytes)
	var log bytes.Buffer
	w = storetest.New(t, storetest.Options{Log: slog.New(slog.NewTextHandler(&log, nil)), Files: func(files vfs.FS) vfs.FS {
		return smallDisk{files, &w, &room}
	}})
	for n := range count {
		uploadOwned(t, w, n, noise(uint64(n), size))
	}
	disown(w, 0, 1, 0)
	w.Advance(2 * fileIdle)
	packs, _, before := stored(w)
	if packs != 4 || before < count*record {
		t.Fatalf("there are %d packs with %d bytes, want small ones that are not rewritten yet", packs, before)
	}
	fill := func(free int64) (length int64) {
		room.Store(before + free)
		w.Leave(0)
		w.Advance(time.Second)
		w.Store.Refusal(store.Adding) // which finds the disk full
		w.Fill(false)
		w.Advance(fileIdle)
		_, _, length = stored(w)
		return length
	}
	if length := fill(6 * record); length != before || !strings.Contains(log.String(), "no space is left to rewrite a pack") {
		t.Errorf("without room for the copies %d bytes have become %d, and the log has:\n%s", before, length, &log)
	}
	if length := fill(smallDiskBytes / store.ReserveShare); length > before-size {
		t.Errorf("with the reserve free %d bytes have become %d", before, length)
	}
}

// T-10: a record that a crash has torn is no file, or a row could name it, and a follower would
// report it as stored.
func TestTornRecordIsNoFile(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	torn, whole := w.Session().Upload(noise(1, medium)), w.Session().Upload(noise(2, medium))
	content := contents(w.Disk())[firstPack+".open"]
	w.Close()
	_ = w.Disk().Remove(firstPack)
	replace(w.Disk(), firstPack+".open", content[:4096]+string(make([]byte, 4096))+content[8192:])
	w.Restart(0)
	if code := own(w, 1, store.Files{Body: torn}, 0); code != wire.CodeAttachmentNotFound {
		t.Errorf("naming it gives %v", code)
	}
	expectPayload(t, w, whole, noise(2, medium))
}

// T-16: a new pack does not take the name of one that is missing, so that an operator can put that
// back.
func TestMissingPackCanBePutBack(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	first := uploadOwned(t, w, 1, noise(1, medium))
	w.Close()
	content := contents(w.Disk())[firstPack]
	_ = w.Disk().Remove(firstPack)
	w.Restart(0)
	second := uploadOwned(t, w, 2, noise(2, medium))
	w.Close()
	replace(w.Disk(), firstPack, content)
	w.Restart(0)
	expectPayload(t, w, first, noise(1, medium))
	expectPayload(t, w, second, noise(2, medium))
}

// T-12: a file that loses its owner during a survey is not judged by it, because that survey has
// passed over its row.
func TestSurveySparesAFileThatItHasPassedOver(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	file, files := uploadOwned(t, w, 1, noise(1, medium)), w.Store.FileStore()
	w.Advance(2 * fileIdle)
	err := files.Survey(func(own func(filestore.Name, uint64)) error {
		own(nameOf(file), file.Size)
		files.AddOwners(nameOf(file), -1) // as for a delete that is not written yet
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	w.Session().Upload(nil) // which starts a sweep
	w.Advance(2 * fileIdle)
	expectPayload(t, w, file, noise(1, medium))
}

// T-10, T-18: the power fails at a random operation of uploads, seals and compactions, and then
// maybe of the start. Every payload that has an owner is whole, and in the end the others take no
// space.
func TestPowerCutKeepsPackedFiles(t *testing.T) {
	const owners, idle = 4, 20 * time.Millisecond
	eachSeed(t, func(tb testing.TB, seed uint64) {
		random, payloads := rand.New(rand.NewPCG(seed, 0)), map[store.File][]byte{}
		w := storetest.New(tb, storetest.Options{Seed: seed, Limits: func(l *bounds.Limits) {
			l.AttachmentIdleMs, l.AttachmentOpenMax = idle.Milliseconds(), 1+int64(seed%3)
		}})
		for range 2 {
			var unnamed store.File // acknowledged, and not idle yet
			w.CutAfter(1 + random.IntN(60))
			for step := uint64(0); step < 20 && !w.Dark(); step++ {
				if random.IntN(3) == 0 {
					unnamed = store.File{}
					w.Advance(2 * idle)
					continue
				}
				payload := noise(seed+step, fileBlock-4096+random.IntN(8192))
				if file, code := w.Session().TryUpload(payload); code == 0 {
					unnamed, payloads[file] = file, payload
					own(w, random.IntN(owners), store.Files{Body: file}, 0)
					w.Settle()
				}
			}
			w.CutStart(random.IntN(40))
			if w.PowerCut(0); unnamed.Present() {
				expectPayload(tb, w, unnamed, payloads[unnamed])
			}
			w.PowerCut(0)
			w.Advance(3 * idle)
			var err error
			var live int64
			for _, files := range w.Store.ScanFiles(ownerKey(0), ownerKey(owners), false, &err) {
				expectPayload(tb, w, files.Body, payloads[files.Body])
				live += int64(files.Body.Size) + 4096
			}
			if _, _, length := stored(w); err != nil || length > live*4/3 {
				tb.Fatalf("%d bytes are stored for %d: %v", length, live, err)
			}
		}
	})
}

// T-15, T-18: whichever operation on a pack fails, no payload that was acknowledged is lost, and
// later work succeeds.
func TestFailingDiskLosesNoPackedFile(t *testing.T) {
	for _, cause := range []error{syscall.ENOSPC, syscall.EIO} {
		for failing := int64(1); ; failing++ {
			var operations atomic.Int64
			w := storetest.New(t, storetest.Options{Before: func(op errorfs.Op) error {
				if strings.Contains(op.Path, "attachments") && operations.Add(1) == failing {
					return cause
				}
				return nil
			}})
			kept, rejected := map[store.File][]byte{}, 0
			for n := range 4 {
				payload := noise(uint64(n), medium)
				if file, code := w.Session().TryUpload(payload); code != 0 {
					rejected++
				} else if n%2 == 0 && own(w, n, store.Files{Body: file}, 0) == 0 {
					kept[file] = payload
				}
			}
			w.Advance(3 * fileIdle)
			reached := operations.Swap(failing) >= failing
			if _, _, length := stored(w); rejected > 1 || length > int64(len(kept))*medium*4/3 {
				t.Errorf("%v in operation %d rejects %d uploads, and leaves %d bytes", cause, failing, rejected, length)
			}
			w.PowerCut(0)
			for file, payload := range kept {
				expectPayload(t, w, file, payload)
			}
			if w.Close(); !reached {
				break
			}
		}
	}
}

// T-13, T-16: damage to a pack costs only the payloads that it touches.
func TestDamagedPackLosesOnlyWhatIsDamaged(t *testing.T) {
	const record = 73_728 // of a medium payload
	flip := func(content string, at int) string {
		return content[:at] + string([]byte{^content[at]}) + content[at+1:]
	}
	for name, c := range map[string]struct {
		damage func(content string) string
		lost   int
	}{
		"block":             {func(s string) string { return flip(s, record+5000) }, 1},
		"header":            {func(s string) string { return flip(s, record+9) }, -1},
		"footer":            {func(s string) string { return flip(s, len(s)-9) }, -1},
		"count":             {func(s string) string { return flip(s, len(s)-1) }, -1},
		"header and footer": {func(s string) string { return flip(flip(s, record+9), len(s)-9) }, 1},
		"cut":               {func(s string) string { return s[:2*record+5000] }, 2},
	} {
		t.Run(name, func(t *testing.T) {
			w := storetest.New(t, storetest.Options{})
			files := uploadMany(t, w, 3)
			w.Close()
			replace(w.Disk(), firstPack, c.damage(contents(w.Disk())[firstPack]))
			rows, losses := salvaged(t, w.Disk(), false)
			w.Restart(0)
			for n, file := range files {
				_, copied := rows[string(ownerKey(n))]
				if _, code := w.Session().Download(file.ID); copied == (n == c.lost) || n == c.lost && code != wire.CodeAttachmentCorrupt {
					t.Errorf("payload %d gives %v; the salvage has copied it: %v, and lists:\n%s", n, code, copied, losses)
				} else if n != c.lost {
					expectPayload(t, w, file, noise(uint64(n), medium))
				}
			}
			if _, err := w.Store.CheckFiles(); c.lost >= 0 {
				expectRefused(t, err, filestore.Redact(nameOf(files[c.lost]).String()), "is corrupt")
				expectRefused(t, w.Store.Backup(t.Context(), io.Discard), "is corrupt")
				disown(w, c.lost, c.lost+1, 0)
			}
			w.Advance(2 * fileIdle)
			var whole bytes.Buffer
			if err := w.Store.Backup(t.Context(), &whole); err != nil {
				t.Fatal(err)
			}
			w.Restore(whole.Bytes())
			expectPayload(t, w, files[0], noise(0, medium))
			if packs, others, _ := stored(w); packs != 1 || others != 0 {
				t.Errorf("the restore has made %d packs and %d other files", packs, others)
			}
		})
	}
}

// CL-18: a block of a pack is repaired in place, also after a compaction has copied it, and a
// vanished pack's payload is replaced.
func TestPackedFileIsRepaired(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	file := uploadMany(t, w, 2)[0]
	intact := must(w.Store.FileStore().Read(nameOf(file), 1, make([]byte, filestore.BlockBytes)))
	pack := must(w.Disk().OpenReadWrite(firstPack+".open", vfs.WriteCategoryUnspecified))
	must(pack.WriteAt([]byte("flipped"), medium-100))
	_ = pack.Close()
	disown(w, 1, 2, 0)
	w.Advance(2 * fileIdle)
	if _, code := w.Session().Download(file.ID); code != wire.CodeAttachmentCorrupt {
		t.Fatalf("the download gives %v", code)
	}
	if err := w.Store.FileStore().Repair(nameOf(file), 1, intact); err != nil {
		t.Fatal(err)
	}
	w.PowerCut(0)
	expectPayload(t, w, file, noise(0, medium))

	files := w.Store.FileStore()
	_ = w.Disk().Remove(strings.Replace(firstPack, "1", "2", 1))
	if err := files.Repair(nameOf(file), 1, intact); !errors.Is(err, fs.ErrNotExist) || files.Discard(nameOf(file)) != nil {
		t.Fatalf("the repair of a vanished pack gives %v", err)
	}
	storeAs(t, files, nameOf(file), noise(0, medium))
	w.Advance(2 * fileIdle)
	w.PowerCut(0)
	expectPayload(t, w, file, noise(0, medium))
}
