package attachment_test

import (
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// leave fills the disk up to that many bytes above the reserve, and has the store measure it.
func (w *world) leave(bytes uint64) {
	w.Leave(bounds.StorageReserveBytes + bytes)
	w.Advance(idle / 4)
	w.Store.Refusal(store.Adding)
}

// T-14: the free space does not show a block that waits in memory, but no other write may count on its space.
func TestBlocksInMemoryKeepTheirSpace(t *testing.T) {
	w := newWorld(t, storetest.Options{})
	s := w.Session()
	w.leave(2*block + block/2)
	first, second, third := w.create(s, false, block+5), w.create(s, false, block+5), w.create(s, false, block+5)
	w.expect(first.write(s, 0), 0)
	w.expect(second.write(s, 0), 0)
	w.expect(third.write(s, 0), wire.CodeAttachmentFull)

	w.leave(block + block/2)
	if reason := w.Store.Refusal(store.Adding); !strings.Contains(reason, "storage_reserve_bytes") {
		t.Errorf("while blocks have booked all the space, a row gets %q", reason)
	}
	w.expect(second.drop(s), 0)
	w.Settle()
	w.expect(first.write(s, 1), 0)
	w.expectFile(s, first.ID, first.payload)
	s.Upload(payload(block + 5)) // the test's disk is as free as before, so this needs only that no booking is left
}

// T-14, T-16: a payload that waits in its own file is on the disk twice while it is packed.
func TestUnbufferedUploadBooksItsCopyInAPack(t *testing.T) {
	w := limited(t, unbuffered)
	s := w.Session()
	w.leave(block)
	if _, code := s.TryUpload(payload(block * 2 / 3)); code != wire.CodeAttachmentFull {
		t.Errorf("an upload whose copy does not fit gives %v", code)
	}
	w.expectNothing()
	s.Upload(payload(block / 3))
}

// T-14
func TestBlockThatIsBeingWrittenCountsForEveryLimit(t *testing.T) {
	const room, plenty = block + block/2, 100 * block
	for name, c := range map[string]struct {
		options storetest.Options
		free    uint64
	}{
		"storage_reserve_bytes": {free: room},
		"storage_quota":         {storetest.Options{Quotas: store.Quotas{1: room}}, plenty},
		"attachment_family_bytes_max": {
			storetest.Options{Limits: func(l *bounds.Limits) { l.AttachmentFamilyBytesMax = room }}, plenty},
	} {
		t.Run(name, func(t *testing.T) {
			c.options.WithoutPacks = true
			w := newWorld(t, c.options)
			s := w.Session()
			w.leave(c.free)
			first, second := w.create(s, false, 2*block), w.create(s, false, 2*block)
			stalled, resume := w.stallFiles(errorfs.OpFileWriteAt)
			writing := first.write(s, 0)
			<-stalled
			w.expect(second.write(s, 0), wire.CodeAttachmentFull)
			resume()
			w.expect(writing, 0)
		})
	}
}
