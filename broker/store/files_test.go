package store_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/disk"
	"github.com/fitzwire/fitz/broker/store/filestore"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/backup"
)

const (
	fileIdle  = bounds.AttachmentIdleMs * time.Millisecond
	fileBlock = bounds.AttachmentBlockBytes
)

// The owners of these tests are rows that no domain reads.
func ownerKey(n int) []byte { return store.KVRows.At(1, "r/a/owners", uint64(n)) }

// own submits an owner with its files, and releases them at once.
func own(w *storetest.World, n int, files store.Files, within time.Duration) wire.Code {
	tenant := w.Store.For(1)
	hold, code, _ := tenant.Hold(files.Body, files.Attachment)
	if code == 0 {
		var batch store.Batch
		batch.Set(ownerKey(n), []byte("owner"))
		tenant.SetFiles(&batch, ownerKey(n), files)
		w.Store.Submit(store.Change{Batch: batch, Within: within})
		hold.Release()
	}
	return code
}

// disown deletes the owners with from <= n < to.
func disown(w *storetest.World, from, to int, within time.Duration) {
	var batch store.Batch
	if to == from+1 {
		batch.Delete(ownerKey(from))
		w.Store.For(1).DeleteFiles(&batch, ownerKey(from))
	} else {
		batch.DeleteRange(ownerKey(from), ownerKey(to))
		w.Store.For(1).DeleteFilesRange(&batch, ownerKey(from), ownerKey(to))
	}
	w.Store.Submit(store.Change{Batch: batch, Within: within})
}

// uploadOwned stores a file as the attachment of an owner.
func uploadOwned(t *testing.T, w *storetest.World, n int, payload []byte) store.File {
	t.Helper()
	file := w.Session().Upload(payload)
	if code := own(w, n, store.Files{Attachment: file}, 0); code != 0 {
		t.Fatal(code)
	}
	w.Settle()
	return file
}

func pathOf(f store.File) string { return fmt.Sprintf("data/attachments/1-%x", f.ID) }

// expectFiles checks the directory, which does not count as a use of the files.
func expectFiles(tb testing.TB, w *storetest.World, files ...store.File) {
	tb.Helper()
	var want []string
	for _, f := range files {
		want = append(want, strings.TrimPrefix(pathOf(f), "data/attachments/"))
	}
	got, _ := w.Disk().List("data/attachments") // it may be missing
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, slices.Compact(want)) {
		tb.Fatalf("the directory has %v, want %v", got, want)
	}
}

func expectPayload(tb testing.TB, w *storetest.World, f store.File, want []byte) {
	tb.Helper()
	if got, code := w.Session().Download(f.ID); code != storetest.Lost && (code != 0 || !bytes.Equal(got, want)) {
		tb.Fatalf("the download gives %v and %d bytes, want the %d that were sent", code, len(got), len(want))
	}
}

// T-11, T-12
func TestFileStaysUntilItsLastOwnerIsGone(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	file := uploadOwned(t, w, 1, []byte("shared"))
	w.Session().Upload([]byte("never named"))
	own(w, 2, store.Files{Body: file}, 0)
	disown(w, 1, 2, 0)
	w.Advance(5 * fileIdle)
	expectFiles(t, w, file)
	w.Restart(0)
	w.Advance(5 * fileIdle)
	if w.Clock.Pending() > 0 {
		t.Error("the sweep has a timer although every file has an owner")
	}

	disown(w, 0, 9, 0)
	w.Advance(fileIdle - 1)
	expectPayload(t, w, file, []byte("shared"))
	w.Advance(fileIdle - 1)
	expectFiles(t, w, file)
	w.Advance(fileIdle / 2)
	expectFiles(t, w)
	if code := own(w, 1, store.Files{Body: file}, 0); code != wire.CodeAttachmentNotFound {
		t.Errorf("naming a removed file gives %v", code)
	}
}

// T-12: a request that waits for long holds its file, and so does its batch while the disk stalls.
func TestFileIsKeptUntilItsBatchIsWritten(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	file := w.Session().Upload([]byte("held"))
	hold, _, _ := w.Store.For(1).Hold(file)
	w.Advance(5 * fileIdle)
	w.Stall()
	own(w, 1, store.Files{Body: file}, 0)
	hold.Release()
	hold.Release()
	w.Advance(5 * fileIdle)
	w.Resume()
	w.Advance(5 * fileIdle)
	expectFiles(t, w, file)
	if n := w.Store.FileStore().Holds(); n != 0 {
		t.Errorf("%d holds are left", n)
	}
}

// T-12
func TestSnapshotKeepsOnlyTheFilesThatItMayName(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	uploadOwned(t, w, 1, []byte("deleted before"))
	named := uploadOwned(t, w, 2, []byte("named"))
	disown(w, 1, 2, 0)
	w.Advance(fileIdle / 2)
	snapshot := w.Store.Snapshot()
	w.Session().Upload([]byte("never named"))
	disown(w, 2, 3, 0)
	w.Advance(5 * fileIdle)
	expectFiles(t, w, named)

	if files, err := snapshot.Files(ownerKey(2)); files.Attachment != named || err != nil {
		t.Fatalf("the snapshot has %v, %v", files, err)
	}
	snapshot.Close()
	w.Advance(fileIdle - 1)
	expectFiles(t, w, named)
	w.Advance(fileIdle / 2)
	expectFiles(t, w)
}

// Invariant 12.
func TestRowsWithoutFilesPayNothing(t *testing.T) {
	w := storetest.New(t, storetest.Options{Families: 2})
	if _, err := w.Disk().Stat("data/attachments"); err == nil || w.Clock.Pending() > 0 {
		t.Error("a store without files has their directory, or a timer")
	}
	uploadOwned(t, w, 1, nil)
	for range 2 {
		for _, owner := range [][]byte{store.KVRows.At(2, "r/a/k", 1), store.QueueBodies.At(1, "", 1)} {
			var batch store.Batch
			tenant := w.Store.For(store.Split(owner).Family)
			allocations := testing.AllocsPerRun(100, func() {
				hold, _, _ := tenant.Hold(store.File{}, store.File{})
				tenant.SetFiles(&batch, owner, store.Files{})
				tenant.DeleteFilesRange(&batch, owner, owner)
				_, _ = tenant.Files(owner)
				hold.Release()
			})
			if allocations > 0 || len(batch) > 0 {
				t.Errorf("%q costs %v allocations and %d operations", owner, allocations, len(batch))
			}
		}
		w.Restart(0)
	}
}

// T-10 to T-12: the power fails at a random operation of uploads, changes and the sweep. No owner is left without its file, no synced
// change is lost, and in the end no file is left without an owner.
func TestPowerCutKeepsFilesAndOwnersTogether(t *testing.T) {
	const owners, idle = 4, 20 * time.Millisecond // shorter than a buffered change waits for its sync
	eachSeed(t, func(tb testing.TB, seed uint64) {
		random, payloads := rand.New(rand.NewPCG(seed, 0)), map[store.File][]byte{}
		w := storetest.New(tb, storetest.Options{Seed: seed, WithoutPacks: true, Limits: func(l *bounds.Limits) {
			l.AttachmentIdleMs, l.AttachmentOpenMax = idle.Milliseconds(), 2
		}})
		named := func() map[string]store.Files {
			var err error
			found := map[string]store.Files{}
			for key, files := range w.Store.ScanFiles(ownerKey(0), ownerKey(owners), false, &err) {
				found[string(key)] = files
			}
			if _, failed := w.Store.CheckFiles(); err != nil || failed != nil {
				tb.Fatal(err, failed)
			}
			return found
		}
		for range 3 {
			states := []map[string]store.Files{named()} // that may survive
			var uploaded store.File
			w.CutAfter(1 + random.IntN(120))
			for step := 0; step < 40 && !w.Dark(); step++ {
				n, within := random.IntN(owners), []time.Duration{0, store.Buffered}[random.IntN(2)]
				next, changed := maps.Clone(states[len(states)-1]), false
				switch random.IntN(5) {
				case 0:
					payload := noise(seed, []int{0, 9, 9, fileBlock + 9}[random.IntN(4)])
					if file, code := w.Session().TryUpload(payload); code == 0 {
						uploaded, payloads[file] = file, payload
					}
				case 1, 2:
					files := store.Files{Body: uploaded, Attachment: next[string(ownerKey(random.IntN(owners)))].Body}
					if changed = files.Any() && own(w, n, files, within) == 0; changed {
						next[string(ownerKey(n))] = files
					}
				case 3:
					to := min(n+1+random.IntN(2), owners)
					disown(w, n, to, within)
					maps.DeleteFunc(next, func(key string, _ store.Files) bool { return string(ownerKey(n)) <= key && key < string(ownerKey(to)) })
					changed = true
				case 4:
					w.Advance(2 * idle)
				}
				w.Settle()
				if changed && within == 0 && !w.Dark() {
					states = nil
				}
				states = append(states, next)
			}
			w.PowerCut(time.Second)
			found := named()
			if !slices.ContainsFunc(states, func(state map[string]store.Files) bool { return maps.Equal(state, found) }) {
				tb.Fatalf("found %v, want one of %v", found, states)
			}
			w.Advance(2 * idle)
			var kept []store.File
			for _, files := range found {
				kept = append(kept, files.Body, files.Attachment)
			}
			kept = slices.DeleteFunc(kept, func(f store.File) bool { return !f.Present() })
			expectFiles(tb, w, kept...)
			for _, file := range kept {
				expectPayload(tb, w, file, payloads[file])
			}
		}
	})
}

// midway is a writer that does something at its first write.
type midway struct {
	bytes.Buffer
	do      func()
	largest int
}

func (m *midway) Write(p []byte) (int, error) {
	if m.Len() == 0 {
		m.do()
	}
	m.largest = max(m.largest, len(p))
	return m.Buffer.Write(p)
}

// T-13
func TestBackupHasTheFilesOfItsMoment(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	large := noise(1, 18*fileBlock)
	first, second := uploadOwned(t, w, 1, large), uploadOwned(t, w, 2, nil)
	own(w, 3, store.Files{Body: first, Attachment: second}, 0)
	w.Session().Upload([]byte("never named"))
	out := &midway{do: func() {
		disown(w, 0, 9, 0)
		w.Advance(5 * fileIdle)
	}}
	if err := w.Store.Backup(t.Context(), out); err != nil {
		t.Fatal(err)
	}
	if out.largest > len(large)/3 || out.Len() > len(large)+2000 {
		t.Errorf("the backup has %d bytes, of which %d were written at once", out.Len(), out.largest)
	}
	w.Advance(2 * fileIdle)
	expectFiles(t, w)

	w.Restore(out.Bytes())
	w.PowerCut(0)
	w.Advance(5 * fileIdle)
	expectFiles(t, w, first, second)
	expectPayload(t, w, first, large)
	if summary := must(w.Store.CheckFiles()); summary != fmt.Sprintf("attachments: 2 files with %d bytes, 3 owners", len(large)) {
		t.Error(summary)
	}
}

// T-13
func TestRestoreRejectsABrokenFile(t *testing.T) {
	w := storetest.New(t, storetest.Options{Memory: true})
	uploadOwned(t, w, 1, noise(1, fileBlock+9))
	var whole bytes.Buffer
	var all [][2][]byte
	err := errors.Join(w.Store.Backup(t.Context(), &whole), backup.Read(&whole, func(key, value []byte) error {
		all = append(all, [2][]byte{key, value})
		return nil
	}))
	if err != nil {
		t.Fatal(err)
	}
	last := len(all) - 1
	for name, changed := range map[string][][2][]byte{
		"lacks its last block": all[:last],
		"out of order":         append(slices.Clone(all[:last-1]), all[last]),
		"is corrupt":           append(slices.Clone(all[:last]), [2][]byte{all[last][0], []byte("other bytes")}),
	} {
		var broken bytes.Buffer
		_ = backup.Write(&broken, store.Formats().Latest(), func(yield func(key, value []byte) bool) { // a buffer takes everything
			for _, pair := range changed {
				yield(pair[0], pair[1])
			}
		})
		files := vfs.NewMem()
		expectRefused(t, disk.Restore(directory(files), &broken), name)
		if left := must(files.List("data")); len(left) > 0 {
			t.Errorf("a failed restore leaves %v", left)
		}
	}
}

// T-13, T-15: a lost file fails its reads, a backup and a check. A salvage copies all else, and names its owners.
func TestLostFileIsFoundAndSalvaged(t *testing.T) {
	for name, damage := range map[string]func(content string) string{
		"missing":             func(string) string { return "" },
		"flipped":             func(content string) string { return "x" + content[:len(content)-1] },
		"cut within a block":  func(content string) string { return content[:len(content)-1] },
		"cut between blocks":  func(content string) string { return content[:filestore.BlockBytes] },
		"cut at its checksum": func(content string) string { return content[:filestore.BlockBytes+4] },
	} {
		t.Run(name, func(t *testing.T) {
			w := storetest.New(t, storetest.Options{WithoutPacks: true})
			lost, intact := uploadOwned(t, w, 1, noise(1, fileBlock+9)), uploadOwned(t, w, 2, []byte("intact"))
			own(w, 3, store.Files{Body: intact, Attachment: lost}, 0)
			w.Close()
			if replace(w.Disk(), pathOf(lost), damage(contents(w.Disk())[pathOf(lost)])); name == "missing" {
				_ = w.Disk().Remove(pathOf(lost))
			}
			rows, losses := salvaged(t, w.Disk(), false)
			copied := must(w.Disk().List("new/attachments"))
			if len(rows) != 2 || rows[string(ownerKey(2))] == "" || len(copied) != 1 || strings.Count(losses, "attachment is corrupt") != 2 {
				t.Errorf("the salvage has %q and the files %v, and lists:\n%s", rows, copied, losses)
			}

			w.Restart(0)
			if _, code := w.Session().Download(lost.ID); code != wire.CodeAttachmentCorrupt {
				t.Errorf("the download gives %v", code)
			}
			expectPayload(t, w, intact, []byte("intact"))
			_, err := w.Store.CheckFiles()
			expectRefused(t, err, filestore.Redact(pathOf(lost)), "is corrupt")
			expectRefused(t, w.Store.Backup(t.Context(), io.Discard), filestore.Redact(pathOf(lost)), "is corrupt")

			disown(w, 1, 2, 0)
			disown(w, 3, 4, 0)
			w.Advance(2 * fileIdle)
			expectFiles(t, w, intact)
			if err := w.Store.Backup(t.Context(), io.Discard); err != nil || w.Metric("fitz_attachment_missing_files") != 0 {
				t.Errorf("without its owners the file is still missed: %v", err)
			}
		})
	}
}

// T-13: lost references cost no row without files. A row that has files says so, and its domain's repair removes it.
func TestSalvageKeepsRowsBetweenLostReferences(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	files := store.Files{Body: w.Session().Upload([]byte("body"))}
	var references, inline store.Batch
	w.Store.For(1).SetFiles(&references, ownerKey(1), files)
	w.Store.For(1).SetFiles(&references, ownerKey(3), files)
	w.Store.Submit(store.Change{Batch: references})
	w.Restart(0) // which moves the log into a table file
	inline.Set(ownerKey(2), []byte("inline"))
	w.Store.Submit(store.Change{Batch: inline})
	w.Close()
	for name := range contents(w.Disk()) {
		if strings.HasSuffix(name, ".sst") {
			_ = w.Disk().Remove(name)
		}
	}
	if rows, losses := salvaged(t, w.Disk(), false); rows[string(ownerKey(2))] != "inline" || !strings.Contains(losses, ".sst") {
		t.Errorf("the salvage has %q, and lists:\n%s", rows, losses)
	}
}

// T-11
func TestCheckFindsAReferenceWithoutItsOwner(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	uploadOwned(t, w, 1, nil)
	w.Store.Submit(store.Change{Batch: store.Batch{{Verb: store.Delete, Key: ownerKey(1)}}})
	w.Settle()
	_, err := w.Store.CheckFiles()
	expectRefused(t, err, "r/a/owners")
}
