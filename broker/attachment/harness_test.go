package attachment_test

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"go.uber.org/goleak"

	"github.com/fitzwire/fitz/broker/attachment"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	block  = bounds.AttachmentBlockBytes
	window = bounds.AttachmentWindowMax
	idle   = bounds.AttachmentIdleMs * time.Millisecond
)

// payload returns bytes that differ from block to block.
func payload(size int) []byte {
	b := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{byte(size)}).Read(b) // it never fails
	return b
}

// world has a disk whose operations on attachments a test can fail or delay.
type world struct {
	*storetest.World
	t *testing.T

	mu     sync.Mutex
	before func(errorfs.Op) error
}

func (w *world) Attachment() *attachment.Domain { return storetest.Attachment(w.World) }

func newWorld(t *testing.T, o storetest.Options) *world {
	w := &world{t: t}
	o.Before = func(op errorfs.Op) error {
		w.mu.Lock()
		before := w.before
		w.mu.Unlock()
		if before == nil || !strings.Contains(op.Path, "attachments") {
			return nil
		}
		return before(op)
	}
	w.World = storetest.New(t, o)
	return w
}

func limited(t *testing.T, limits func(*bounds.Limits)) *world {
	return newWorld(t, storetest.Options{Limits: limits})
}

// unbuffered makes the first block of an upload go to the disk, where a test can stall it.
func unbuffered(l *bounds.Limits) { l.AttachmentBufferBytesMax = 1 }

func (w *world) intercept(before func(errorfs.Op) error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.before = before
}

// stallFiles makes the next operation on a file wait. It returns when to expect that, and what ends it.
func (w *world) stallFiles(kind errorfs.OpKind) (stalled <-chan struct{}, resume func()) {
	reached, resumed := make(chan struct{}), make(chan struct{})
	var met atomic.Bool
	w.intercept(func(op errorfs.Op) error {
		if op.Kind == kind && strings.HasSuffix(op.Path, ".part") && !met.Swap(true) {
			close(reached)
			<-resumed
		}
		return nil
	})
	resume = sync.OnceFunc(func() { close(resumed) })
	w.t.Cleanup(resume)
	return reached, resume
}

func (w *world) status() adminapi.AttachmentStatus {
	w.Settle()
	var s adminapi.Status
	w.Attachment().Status(&s)
	return s.Attachments
}

// expectNothing checks that no transfer, file or reservation is left.
func (w *world) expectNothing() {
	w.t.Helper()
	status := w.status()
	names, _ := w.Disk().List("data/attachments") // it may be missing
	if status != (adminapi.AttachmentStatus{}) || len(names) > 0 || w.Attachment().PipeBytes() > 0 || w.Store.FileStore().Total().CountedNames() > 0 {
		w.t.Errorf("left are %+v, the files %v and %d bytes of pipes", status, names, w.Attachment().PipeBytes())
	}
}

func (w *world) expect(r *storetest.Request, want wire.Code) {
	w.t.Helper()
	if got := r.Wait(nil); got != want {
		w.t.Errorf("the answer is %v, want %v", got, want)
	}
}

// expectNow is expect for a request that needs no disk.
func (w *world) expectNow(r *storetest.Request, want wire.Code) {
	w.t.Helper()
	if got := r.Result(nil); got != want {
		w.t.Errorf("the answer is %v, want %v", got, want)
	}
}

func (w *world) expectParked(requests ...*storetest.Request) {
	w.t.Helper()
	if slices.ContainsFunc(requests, (*storetest.Request).Answered) {
		w.t.Error("a request is answered that has to wait")
	}
}

func (w *world) expectFile(s *storetest.Session, id [16]byte, want []byte) {
	w.t.Helper()
	if got, code := s.Download(id); code != 0 || !bytes.Equal(got, want) {
		w.t.Errorf("the download gives %v and %d bytes, want the %d that were sent", code, len(got), len(want))
	}
}

func (w *world) expectUnreadable(s *storetest.Session, id [16]byte, want wire.Code) {
	w.t.Helper()
	if _, got := s.Download(id); got != want {
		w.t.Errorf("the download gives %v, want %v", got, want)
	}
}

// transfer is a created file or pipe, with its payload.
type transfer struct {
	wire.AttachmentCreateReply
	payload []byte
}

func tryCreate(s *storetest.Session, pipe bool, size int) (transfer, wire.Code) {
	x := transfer{payload: payload(size)}
	code := s.Send(wire.TypeAttachmentCreate, &wire.AttachmentCreateRequest{Route: "rpc://r/a", Pipe: pipe}).Result(&x.AttachmentCreateReply)
	return x, code
}

func (w *world) create(s *storetest.Session, pipe bool, size int) transfer {
	w.t.Helper()
	x, code := tryCreate(s, pipe, size)
	if code != 0 {
		w.t.Fatalf("CREATE: %v", code)
	}
	return x
}

func (x transfer) file() store.File { return store.File{ID: x.ID, Size: uint64(len(x.payload))} }

func (x transfer) write(s *storetest.Session, number uint32) *storetest.Request {
	return s.Send(wire.TypeAttachmentWrite, storetest.Block(x.Key, x.payload, number))
}

// writeFlipped sends a block that has changed on its way.
func (x transfer) writeFlipped(s *storetest.Session, number uint32) *storetest.Request {
	request := storetest.Block(x.Key, bytes.Clone(x.payload), number)
	request.Data[0] ^= 1
	return s.Send(wire.TypeAttachmentWrite, request)
}

func (x transfer) read(s *storetest.Session, number uint32) *storetest.Request {
	return s.Send(wire.TypeAttachmentRead, &wire.AttachmentReadRequest{ID: x.ID, Block: number})
}

func (x transfer) drop(s *storetest.Session) *storetest.Request {
	return s.Send(wire.TypeAttachmentDrop, &wire.AttachmentDropRequest{ID: x.ID})
}

// expectBlock checks that a READ is answered with a block of the payload.
func (w *world) expectBlock(r *storetest.Request, x transfer, number uint32) {
	w.t.Helper()
	var got wire.AttachmentReadReply
	want := storetest.Block(x.Key, x.payload, number)
	if code := r.Result(&got); code != 0 || got.Crc != want.Crc || !bytes.Equal(got.Data, want.Data) {
		w.t.Errorf("block %d: %v with %d bytes and the checksum %x, want %d and %x", number, code, len(got.Data), got.Crc, len(want.Data), want.Crc)
	}
}
