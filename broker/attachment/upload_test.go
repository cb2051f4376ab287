package attachment_test

import (
	"bytes"
	"fmt"
	"log/slog"
	"runtime"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// T-02, T-03: sizes around the end of a block, on disk and in memory.
func TestFileComesBackAsItWasWritten(t *testing.T) {
	for _, memory := range []bool{false, true} {
		w := newWorld(t, storetest.Options{Memory: memory})
		s, total := w.Session(), 0
		for _, size := range []int{0, 1, block - 1, block, block + 1, 3 * block} {
			x := transfer{payload: payload(size)}
			x.ID = s.Upload(x.payload).ID
			w.expectFile(w.Session(), x.ID, x.payload)
			w.expectBlock(x.read(s, 1000), x, 1000)
			total += size
		}
		if got := w.status(); got.Files != 6 || got.Bytes != uint64(total) || got.Uploads != 0 {
			t.Errorf("the status is %+v, want 6 files with %d bytes", got, total)
		}
		if got := w.Metric("fitz_attachment_bytes_total"); got != float64(2*total) {
			t.Errorf("%v bytes are counted, want %d each way", got, total)
		}
	}
}

// T-05: a rejected block changes nothing, and a file that lacks its last block can be neither read nor named.
func TestBadBlockIsNotStored(t *testing.T) {
	w := newWorld(t, storetest.Options{})
	s := w.Session()
	x := w.create(s, false, 2*block+5)
	w.expect(x.writeFlipped(s, 0), wire.CodeAttachmentCorrupt)
	w.expect(x.write(s, 1), wire.CodeAttachmentBadRequest)
	renumbered := storetest.Block(x.Key, x.payload, 1)
	renumbered.Block = 0
	w.expect(s.Send(wire.TypeAttachmentWrite, renumbered), wire.CodeAttachmentCorrupt)
	w.expect(x.write(s, 0), 0)
	w.expect(x.write(s, 1), 0)
	w.expect(s.Send(wire.TypeAttachmentWrite, storetest.Block(x.Key, x.payload[:7], 0)), wire.CodeAttachmentBadRequest)

	w.expectUnreadable(s, x.ID, wire.CodeAttachmentNotFound)
	if _, code, _ := w.Store.For(1).Hold(store.File{ID: x.ID, Size: 2 * block}); code != wire.CodeAttachmentNotFound {
		t.Errorf("naming an unfinished file gives %v", code)
	}
	w.expect(x.write(s, 2), 0)
	w.expect(x.write(s, 3), wire.CodeAttachmentBadRequest)
	w.expectFile(s, x.ID, x.payload)
}

// T-05
func TestUploadResumesInAnotherSession(t *testing.T) {
	w := limited(t, unbuffered)
	first, second := w.Session(), w.Session()
	x := w.create(first, false, 2*block+5)
	stalled, resume := w.stallFiles(errorfs.OpFileWriteAt)
	x.write(first, 0)
	x.write(first, 1)
	<-stalled
	first.End()
	repeat := x.write(second, 0)
	w.expectParked(repeat)
	resume()
	w.expect(repeat, 0)
	for _, number := range []uint32{1, 2, 2, 0} {
		w.expect(x.write(second, number), 0)
	}
	w.expectFile(second, x.ID, x.payload)
}

// T-10
func TestLastBlockIsAnsweredWhenTheFileSurvivesAPowerCut(t *testing.T) {
	w := newWorld(t, storetest.Options{})
	s := w.Session()
	whole, cut := w.create(s, false, 5), w.create(s, false, block+5)
	w.expect(cut.write(s, 0), 0)
	stalled, resume := w.stallFiles(errorfs.OpFileSyncData)
	last := whole.write(s, 0)
	<-stalled
	w.expectParked(last)
	resume()
	w.expect(last, 0)

	w.PowerCut(0)
	s = w.Session()
	w.expect(cut.write(s, 1), wire.CodeAttachmentNotFound)
	w.expect(whole.write(s, 0), 0)
	w.expectFile(s, whole.ID, whole.payload)
	w.Advance(2 * idle)
	w.expectNothing()
}

// T-01
func TestIDsAndKeysWorkOnlyInTheirFamily(t *testing.T) {
	w := newWorld(t, storetest.Options{Families: 2})
	s, stranger := w.Session(), w.Session()
	stranger.FamilyNumber = 2
	complete, open, pipe := w.create(s, false, 5), w.create(s, false, 5), w.create(s, true, 5)
	w.expect(complete.write(s, 0), 0)
	for _, x := range []transfer{complete, open, pipe} {
		w.expect(x.read(stranger, 0), wire.CodeAttachmentNotFound)
		w.expect(x.write(stranger, 0), wire.CodeAttachmentNotFound)
		w.expect(x.drop(stranger), 0)
		if _, code, _ := w.Attachment().Attach(2, x.file(), true); code != wire.CodeAttachmentNotFound {
			t.Errorf("another family's call gives %v", code)
		}
		x.Key = x.ID
		w.expect(x.write(s, 0), wire.CodeAttachmentNotFound)
	}
	if got := w.status(); got.Files != 1 || got.Uploads != 1 || got.Pipes != 1 {
		t.Errorf("the status is %+v", got)
	}
}

// T-04
func TestDropEndsOnlyAnUnfinishedUpload(t *testing.T) {
	w := limited(t, unbuffered)
	s := w.Session()
	x := w.create(s, false, 2*block+5)
	stalled, resume := w.stallFiles(errorfs.OpFileWriteAt)
	x.write(s, 0)
	queued := x.write(s, 1)
	<-stalled
	w.expectNow(x.drop(s), 0)
	resume()
	w.expect(queued, wire.CodeAttachmentNotFound)
	w.expect(x.write(s, 2), wire.CodeAttachmentNotFound)
	w.expectNothing()

	x = w.create(s, false, 5)
	w.expect(x.write(s, 0), 0)
	w.expect(x.drop(s), 0)
	w.expectFile(s, x.ID, x.payload)
}

// T-08
func TestIdleUploadIsRemoved(t *testing.T) {
	w := newWorld(t, storetest.Options{})
	s := w.Session()
	x := w.create(s, false, 5*block)
	for number := range uint32(3) {
		w.Advance(idle - 1)
		w.expect(x.write(s, number), 0)
	}
	w.Advance(idle)
	w.expect(x.write(s, 3), wire.CodeAttachmentNotFound)
	w.expectNothing()
	if got := w.Metric("fitz_attachment_idle_total"); got != 1 {
		t.Errorf("%v transfers are counted as idle", got)
	}
}

// T-05, T-08: a slow disk delays one upload. It does not make it idle, and the session's other requests pass it.
func TestSlowDiskHoldsUpOnlyItsUpload(t *testing.T) {
	w := limited(t, unbuffered)
	s := w.Session()
	x := w.create(s, false, window*block+5)
	stalled, resume := w.stallFiles(errorfs.OpFileWriteAt)
	var writes []*storetest.Request
	for number := range uint32(window) {
		writes = append(writes, x.write(s, number))
	}
	<-stalled
	w.expectNow(x.write(s, window), wire.CodeAttachmentBadRequest)
	other := payload(block + 1)
	w.expectFile(s, s.Upload(other).ID, other)
	w.Clock.Advance(3 * idle)
	w.expectParked(writes...)
	resume()
	for _, r := range writes {
		w.expect(r, 0)
	}
	w.expect(x.write(s, window), 0)
	w.expectFile(s, x.ID, x.payload)
}

// T-14
func TestSessionWaitsWhileTooManyBlocksWaitForTheDisk(t *testing.T) {
	w := limited(t, func(l *bounds.Limits) { l.StoragePendingBytesMax, l.AttachmentBufferBytesMax = block, 1 })
	s := w.Session()
	x := w.create(s, false, block+5)
	stalled, resume := w.stallFiles(errorfs.OpFileWriteAt)
	first := x.write(s, 0)
	<-stalled
	go func() {
		defer resume()
		for w.Attachment().QueuedBytes() <= block && t.Context().Err() == nil { // until the second block waits too
			runtime.Gosched()
		}
	}()
	w.expectNow(x.write(s, 1), 0)
	w.expectNow(first, 0)
}

// T-14: each limit ends the upload that crosses it, frees its space, and leaves other work alone.
func TestLimitEndsOneUpload(t *testing.T) {
	const most = 3*block + 5
	for name, c := range map[string]struct {
		options storetest.Options
		code    wire.Code
	}{
		"attachment_bytes_max": {
			storetest.Options{Limits: func(l *bounds.Limits) { l.AttachmentBytesMax = most }}, wire.CodeAttachmentTooLarge},
		"attachment_family_bytes_max": {
			storetest.Options{Limits: func(l *bounds.Limits) { l.AttachmentFamilyBytesMax = most }}, wire.CodeAttachmentFull},
		"storage_quota": {storetest.Options{Quotas: store.Quotas{1: most + 1}}, wire.CodeAttachmentFull},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, c.options)
			s := w.Session()
			x := w.create(s, false, most+1)
			for number := range uint32(3) {
				w.expect(x.write(s, number), 0)
			}
			w.expect(x.write(s, 3), c.code)
			w.expect(x.write(s, 3), c.code)
			w.expectUnreadable(s, x.ID, wire.CodeAttachmentNotFound)
			w.expectNothing()
			s.Upload(payload(most))
			if got := w.Store.For(1).Usage(); got != most {
				t.Errorf("the family uses %d bytes, want %d", got, most)
			}
		})
	}
}

// T-14
func TestUploadLeavesTheReserve(t *testing.T) {
	w := newWorld(t, storetest.Options{})
	s := w.Session()
	x := w.create(s, false, 2*block)
	w.expect(x.write(s, 0), 0)
	w.Leave(bounds.StorageReserveBytes + block - 1)
	w.Advance(idle / 2)
	w.expect(x.write(s, 1), wire.CodeAttachmentFull)
	w.expectNothing()
	w.Fill(true)
	w.Advance(idle / 2)
	if _, code := tryCreate(s, false, 0); code != wire.CodeAttachmentFull {
		t.Errorf("CREATE on a full disk gives %v", code)
	}
	w.create(s, true, 0)
}

// T-14: complete files, uploads and pipes count, each in its family.
func TestNumberOfAttachmentsIsLimited(t *testing.T) {
	w := newWorld(t, storetest.Options{Families: 2, Limits: func(l *bounds.Limits) { l.AttachmentsPerFamilyMax = 3 }})
	s, other := w.Session(), w.Session()
	other.FamilyNumber = 2
	s.Upload(nil)
	w.create(s, false, 0)
	pipe := w.create(s, true, 0)
	for _, isPipe := range []bool{false, true} {
		if _, code := tryCreate(s, isPipe, 0); code != wire.CodeAttachmentFull {
			t.Errorf("the fourth gives %v", code)
		}
	}
	other.Upload(nil)
	pipe.drop(s)
	s.Upload(nil)
}

// T-15: whichever operation of an upload fails, that upload fails and leaves nothing, and the next one works.
func TestFailingDiskFailsOneUpload(t *testing.T) {
	for cause, want := range map[syscall.Errno]wire.Code{syscall.ENOSPC: wire.CodeAttachmentFull, syscall.EIO: wire.CodeAttachmentBackendError} {
		for failing := int64(1); ; failing++ {
			w := newWorld(t, storetest.Options{WithoutPacks: true})
			var operations atomic.Int64
			w.intercept(func(errorfs.Op) error {
				if operations.Add(1) == failing {
					return cause
				}
				return nil
			})
			s := w.Session()
			file, code := s.TryUpload(payload(block + 5))
			if operations.Load() < failing {
				if failing < 7 {
					t.Errorf("an upload has only %d operations", failing-1)
				}
				break
			}
			if code != want {
				t.Errorf("%v in operation %d gives %v, want %v", cause, failing, code, want)
			}
			w.expectUnreadable(s, file.ID, wire.CodeAttachmentNotFound)
			w.expectNothing()
			w.expectFile(s, s.Upload(payload(9)).ID, payload(9))
			w.Close()
		}
	}
}

// T-10, T-15: a growing file is synced in the background, and a failure there is not lost.
func TestFailedSyncOfAGrowingFileFailsTheUpload(t *testing.T) {
	w := newWorld(t, storetest.Options{})
	w.intercept(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileSyncTo {
			return syscall.EIO
		}
		return nil
	})
	if _, code := w.Session().TryUpload(make([]byte, 130*block)); code != wire.CodeAttachmentBackendError {
		t.Errorf("the upload gives %v", code)
	}
	w.expectNothing()
}

// T-15
func TestCorruptBlockFailsOnlyItsReads(t *testing.T) {
	var log bytes.Buffer
	w := newWorld(t, storetest.Options{WithoutPacks: true, Log: slog.New(slog.NewTextHandler(&log, nil))})
	s := w.Session()
	x, intact := transfer{payload: payload(2*block + 5)}, s.Upload(payload(7))
	x.ID = s.Upload(x.payload).ID
	name := fmt.Sprintf("data/attachments/1-%x", x.ID)
	f, err := w.Disk().OpenReadWrite(name, vfs.WriteCategoryUnspecified)
	if err == nil {
		defer f.Close()
		_, err = f.WriteAt([]byte("flipped"), block+100)
	}
	if err != nil {
		t.Fatal(err)
	}
	w.expectBlock(x.read(s, 0), x, 0)
	w.expect(x.read(s, 1), wire.CodeAttachmentCorrupt)
	w.expectBlock(x.read(s, 2), x, 2)
	w.expectFile(s, intact.ID, payload(7))
	if w.Metric("fitz_storage_corruptions_total") != 1 || !strings.Contains(log.String(), name[:len(name)-24]+"* is corrupt: block 1") {
		t.Errorf("the corruption is not counted once, or not in the log with a shortened ID:\n%s", &log)
	}
}
