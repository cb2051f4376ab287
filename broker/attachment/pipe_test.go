package attachment_test

import (
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/fitzwire/fitz/broker/attachment"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// T-06
func TestSlowerEndOfAPipeSetsThePace(t *testing.T) {
	w := newWorld(t, storetest.Options{})
	w.intercept(func(op errorfs.Op) error {
		t.Errorf("a pipe touches %s", op.Path)
		return nil
	})
	writer, reader := w.Session(), w.Session()
	x := w.create(writer, true, 2*block+5)
	first, repeat, second := x.write(writer, 0), x.write(writer, 0), x.write(writer, 1)
	w.expectParked(first, repeat, second)
	w.expectBlock(x.read(reader, 0), x, 0)
	w.expectNow(first, 0)
	w.expectNow(repeat, 0)
	w.expectParked(second)
	w.expectBlock(x.read(reader, 1), x, 1)

	last, ahead := x.read(reader, 2), x.read(reader, 3)
	w.expectParked(last, ahead)
	w.expectNow(x.write(writer, 2), 0)
	w.expectBlock(last, x, 2)
	w.expectBlock(ahead, x, 3)
	w.expectNothing()
	w.expectBlock(x.read(reader, 4), x, 4)
	w.expectNow(x.write(writer, 2), 0)
	w.expectNow(x.read(reader, 2), wire.CodeAttachmentBadRequest)
	w.Advance(idle)
	w.expectNow(x.read(reader, 5), wire.CodeAttachmentNotFound)
}

// ends are a pipe of which one block was handed over, with one parked request.
type ends struct {
	transfer
	w              *world
	writer, reader *storetest.Session
	parked         *storetest.Request
}

// T-07, T-08: whatever cuts a pipe, both ends learn of it, and the reader never gets a short block.
func TestBrokenPipeFailsAtBothEnds(t *testing.T) {
	const aborted, bad = wire.CodeAttachmentAborted, wire.CodeAttachmentBadRequest
	for name, c := range map[string]struct {
		writerWaits bool
		cut         func(e ends)
	}{
		"a corrupt block": {false, func(e ends) { e.w.expectNow(e.writeFlipped(e.writer, 1), wire.CodeAttachmentCorrupt) }},
		"a skipped block": {false, func(e ends) { e.w.expectNow(e.write(e.writer, 2), bad) }},
		"a skipped READ":  {true, func(e ends) { e.w.expectNow(e.read(e.reader, 2), bad) }},
		"a repeated READ": {true, func(e ends) { e.w.expectNow(e.read(e.reader, 0), bad) }},
		"a failed source": {false, func(e ends) { e.drop(e.writer) }},
		"a failed sink":   {true, func(e ends) { e.drop(e.reader) }},
		"a lost writer":   {false, func(e ends) { e.writer.End() }},
		"a lost reader":   {true, func(e ends) { e.reader.End() }},
		"an idle writer":  {false, func(e ends) { e.w.Advance(idle) }},
		"an idle reader":  {true, func(e ends) { e.w.Advance(idle) }},
		"too many WRITEs": {true, func(e ends) {
			for n := range uint32(window - 1) {
				e.w.expectParked(e.write(e.writer, n+2))
			}
			e.w.expectNow(e.write(e.writer, window+1), bad)
		}},
		"too many READs": {false, func(e ends) {
			for n := range uint32(window - 1) {
				e.w.expectParked(e.read(e.reader, n+2))
			}
			e.w.expectNow(e.read(e.reader, window+1), bad)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			e := halfway(t, c.writerWaits)
			c.cut(e)
			e.w.expectNow(e.parked, aborted)
			late := e.w.Session()
			e.w.expectNow(e.read(late, 1), aborted)
			e.w.expectNow(e.write(late, 1), aborted)
			e.w.expectNothing()
		})
	}
}

func halfway(t *testing.T, writerWaits bool) ends {
	w := newWorld(t, storetest.Options{Memory: true})
	e := ends{w: w, writer: w.Session(), reader: w.Session()}
	e.transfer = w.create(e.writer, true, (window+2)*block)
	w.Advance(idle - 1)
	e.write(e.writer, 0)
	w.expectBlock(e.read(e.reader, 0), e.transfer, 0)
	if writerWaits {
		e.parked = e.write(e.writer, 1)
	} else {
		e.parked = e.read(e.reader, 1)
	}
	w.Advance(idle - 1)
	w.expectParked(e.parked)
	return e
}

// T-07
func TestCancelAbortsAPipe(t *testing.T) {
	for _, writerWaits := range []bool{false, true} {
		e := halfway(t, writerWaits)
		if !e.parked.Cancel() || e.parked.Cancel() {
			t.Error("a parked request is not cancelled exactly once")
		}
		e.w.expectNow(e.parked, wire.CodeRequestCancelled)
		e.w.expectNow(e.read(e.reader, 1), wire.CodeAttachmentAborted)
		e.w.expectNothing()
	}
}

// T-06
func TestSecondReaderOrWriterHarmsNothing(t *testing.T) {
	e := halfway(t, true)
	other := e.w.Session()
	e.w.expectNow(e.read(other, 1), wire.CodeAttachmentBadRequest)
	e.w.expectNow(e.write(other, 2), wire.CodeAttachmentBadRequest)
	other.End()
	e.w.expectBlock(e.read(e.reader, 1), e.transfer, 1)
}

// T-14
func TestPipeReservesAWindow(t *testing.T) {
	w := limited(t, func(l *bounds.Limits) { l.AttachmentPipeBytesMax = 2 * window * block })
	s := w.Session()
	w.create(s, true, 0)
	x := w.create(s, true, 0)
	if _, code := tryCreate(s, true, 0); code != wire.CodeAttachmentBusy {
		t.Errorf("the third pipe gives %v", code)
	}
	x.write(s, 0)
	x.read(s, 0)
	w.create(s, true, 0)
	s.End()
	w.expectNothing()
}

// T-14, T-35
func TestEveryFamilyHasPipesForOneCall(t *testing.T) {
	for _, families := range []uint32{2, 50, 1024} {
		w := newWorld(t, storetest.Options{Memory: true, Families: families})
		var sessions []*storetest.Session
		for family := uint32(1); family <= families; family++ {
			s := w.Session()
			s.FamilyNumber, sessions = family, append(sessions, s)
			request := w.create(s, true, 0)
			if link, code, _ := w.Attachment().Attach(family, store.File{ID: request.ID}, false); code != 0 || link.Crowded() {
				t.Fatalf("the call of family %d of %d cannot wait for a worker (%v)", family, families, code)
			}
			w.create(s, true, 0)
			for code := wire.Code(0); code != wire.CodeAttachmentBusy; { // it takes whatever else it gets
				_, code = tryCreate(s, true, 0)
			}
		}
		most := w.Limits.AttachmentPipeBytesMax + int64(families-1)*w.Limits.AttachmentPipeFloorBytes
		if got := w.Attachment().PipeBytes(); got > most {
			t.Errorf("%d families reserve %d bytes, more than %d", families, got, most)
		}
		for _, s := range sessions {
			s.End()
		}
		w.expectNothing()
	}
}

// T-35: bodies of two blocks leave more than a quarter of the floor free, but an answer needs a
// whole window.
func TestWaitingCallsLeaveAWindowOfTheFloor(t *testing.T) {
	w := newWorld(t, storetest.Options{Memory: true, Families: 1024})
	greedy, s := w.Session(), w.Session()
	greedy.FamilyNumber = 2
	for code := wire.Code(0); code != wire.CodeAttachmentBusy; {
		_, code = tryCreate(greedy, true, 0)
	}
	waiting := 0
	for {
		link := w.attach(w.create(s, true, block+1).file(), true, 0)
		if link.Crowded() {
			link.Abort("rejected")
			break
		}
		waiting++
	}
	if waiting != window/2 {
		t.Errorf("%d calls wait", waiting)
	}
	w.create(s, true, 0)
}

func (w *world) attach(f store.File, isBody bool, want wire.Code) *attachment.Link {
	w.t.Helper()
	link, code, _ := w.Attachment().Attach(1, f, isBody)
	if code != want {
		w.t.Fatalf("Attach gives %v, want %v", code, want)
	}
	return link
}

func TestPipeOfAWaitingCallIsNotIdle(t *testing.T) {
	w := newWorld(t, storetest.Options{Memory: true})
	s := w.Session()
	x := w.create(s, true, 2*block)
	w.attach(x.file(), false, wire.CodeAttachmentBadRequest)
	w.attach(store.File{ID: x.ID}, false, 0).Release()
	link := w.attach(store.File{ID: x.ID}, false, 0)
	w.attach(store.File{ID: x.ID}, false, wire.CodeAttachmentBadRequest)
	x.write(s, 0)
	parked := x.write(s, 1)
	w.Advance(5*idle + time.Second)
	link.Start()
	w.Advance(idle - 1)
	w.expectBlock(x.read(s, 0), x, 0)
	if link.Progress() != w.Clock.Now() {
		t.Error("a block is no progress")
	}
	link.Release()
	link.Abort("too late")
	w.Advance(idle - 1)
	w.expectParked(parked)
	w.Advance(1)
	w.expectNow(parked, wire.CodeAttachmentAborted)
	w.attach(x.file(), true, wire.CodeAttachmentAborted)
}

func TestBodyInAPipeHasItsAnnouncedSize(t *testing.T) {
	w := newWorld(t, storetest.Options{Memory: true})
	s := w.Session()
	for _, announced := range []uint64{4, 6} {
		x := w.create(s, true, 5)
		w.attach(store.File{ID: x.ID, Size: announced}, true, 0).Start()
		read := x.read(s, 0)
		w.expectNow(x.write(s, 0), wire.CodeAttachmentBadRequest)
		w.expectNow(read, wire.CodeAttachmentAborted)

		x = w.create(s, true, 5)
		x.write(s, 0)
		w.attach(store.File{ID: x.ID, Size: announced}, true, wire.CodeAttachmentBadRequest)
	}
}

// T-14
func TestBodyInAPipeReservesOnlyItsBlocks(t *testing.T) {
	w := newWorld(t, storetest.Options{Memory: true})
	s := w.Session()
	x := w.create(s, true, 3*block)
	w.attach(store.File{ID: x.ID, Size: block + 5}, true, 0).Release()
	if got := w.Attachment().PipeBytes(); got != 2*block {
		t.Errorf("a body of two blocks reserves %d bytes", got)
	}
	w.attach(x.file(), true, wire.CodeAttachmentBadRequest)
	w.attach(store.File{ID: x.ID}, false, wire.CodeAttachmentBadRequest)
	x.write(s, 0)
	w.expectNow(x.write(s, 1), wire.CodeAttachmentBadRequest)
	w.expectNothing()
}

func TestCallKeepsItsFile(t *testing.T) {
	w := newWorld(t, storetest.Options{})
	s := w.Session()
	file := s.Upload(payload(5))
	w.attach(store.File{ID: file.ID, Size: 6}, false, wire.CodeAttachmentBadRequest)
	link := w.attach(file, false, 0)
	w.Advance(5 * idle)
	link.Abort("cancelled")
	w.Advance(idle - 1)
	w.expectFile(s, file.ID, payload(5))
	if link.Progress() != w.Clock.Now() {
		t.Error("a READ is no progress")
	}
	w.Advance(2 * idle)
	w.expectNothing()
}
