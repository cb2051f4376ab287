// Package attachment is the broker's domain for payloads of any size, which are written and read in blocks (attachment.md).
//
// An upload becomes a file in the store. A pipe hands each block to one reader, and touches no disk. Neither has a family lock: each
// transfer has its own, which is taken before that of the domain. Nothing here calls another domain.
//
//	domain.go  CREATE and DROP, the table of transfers, and what is remembered of those that have ended
//	upload.go  WRITE to a file, by a goroutine of the upload
//	read.go    READ of a file, by a goroutine of the session
//	pipe.go    WRITE and READ of a pipe
//	loan.go    inline bodies that are read like files
//	link.go    payloads of calls
//	ticket.go  TICKET
package attachment

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/share"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/filestore"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/metrics"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/poison"
)

const (
	blockBytes  = bounds.AttachmentBlockBytes
	window      = bounds.AttachmentWindowMax
	windowBytes = window * blockBytes
)

// The values of the label way.
const (
	wayUpload   = "upload"
	wayDownload = "download"
	wayPipe     = "pipe"
)

// Domain implements domain.Domain and dispatch.AttachmentHandler.
type Domain struct {
	domain.Env

	metrics  *metrics.Attachment
	requests *domain.Requests
	moved    struct{ up, down, piped interface{ Add(float64) } }

	windows *share.Pool // of attachment_pipe_bytes_max
	queued  *share.Pool // blocks of files that wait for the disk, up to storage_pending_bytes_max
	loans   loans

	ctx     context.Context // ends with the domain
	stop    context.CancelFunc
	workers sync.WaitGroup
	begun   atomic.Uint64 // goroutines of uploads
	working atomic.Int64

	mu         sync.Mutex
	transfers  map[filestore.Name]transfer
	pipes      int
	sessions   map[uint64]map[*pipe]bool // the pipes that a session uses
	endings    map[filestore.Name]*ending
	remembered map[uint32]int64 // endings, by family
}

// transfer is an unfinished upload or an open pipe.
type transfer interface {
	// write executes a WRITE. It returns false if the transfer has ended, and then has not answered.
	write(r request, req wire.AttachmentWriteRequestView) bool
	// abort ends the transfer, unless it has ended.
	abort(reason string)
}

// request is a WRITE or READ that waits for its answer.
type request struct {
	session peer.Session
	call    peer.Call
}

// failure is the answer to a request that has failed. The zero value is a success.
type failure struct {
	code wire.Code
	text string
}

func badRequest(format string, args ...any) failure {
	return failure{wire.CodeAttachmentBadRequest, fmt.Sprintf(format, args...)}
}

var unknown = failure{wire.CodeAttachmentNotFound, store.TextUnknownFile}

// ending is what later requests learn of a pipe that has ended, or of an upload that has failed.
type ending struct {
	failure
	pipe   bool
	size   uint64 // of a pipe that was read to its end
	forget clock.Timer
}

// New returns a domain without transfers. Pipes work whether or not the store is open.
func New(env domain.Env, m *metrics.Attachment) *Domain {
	families := env.Store.Families()
	d := &Domain{
		Env: env, metrics: m,
		requests:  domain.NewRequests(wire.TypeAttachmentCreate.DomainNumber(), m.RequestsTotal, m.FailuresTotal, m.LatencySeconds),
		windows:   share.NewPool(env.Limits.AttachmentPipeBytesMax, families),
		queued:    share.NewPool(env.Limits.StoragePendingBytesMax, families),
		transfers: map[filestore.Name]transfer{}, sessions: map[uint64]map[*pipe]bool{},
		endings: map[filestore.Name]*ending{}, remembered: map[uint32]int64{},
	}
	d.loans.bytes, d.loans.byName = share.NewPool(env.Limits.AttachmentLoanBytesMax, families), map[filestore.Name]*loan{}
	d.ctx, d.stop = context.WithCancel(context.Background())
	d.moved.up = m.BytesTotal.WithLabelValues(wayUpload)
	d.moved.down = m.BytesTotal.WithLabelValues(wayDownload)
	d.moved.piped = m.BytesTotal.WithLabelValues(wayPipe)
	m.IdleTotal.WithLabelValues(wayUpload)
	m.IdleTotal.WithLabelValues(wayPipe)
	return d
}

func (d *Domain) idleTime() time.Duration { return domain.Ms(d.Limits.AttachmentIdleMs) }

// nameOf returns the payload that a key permits to write. Readers, who know the ID, cannot derive the key.
func nameOf(family uint32, key [16]byte) filestore.Name {
	sum := sha256.Sum256(key[:])
	return filestore.Name{Family: family, ID: [16]byte(sum[:])}
}

// buffer holds a stored block or the reply to a READ.
type buffer [filestore.BlockBytes + 16]byte

var buffers = sync.Pool{New: func() any { return new(buffer) }}

// release returns the buffer to the pool.
func (b *buffer) release() {
	poison.Overwrite(b[:])
	buffers.Put(b)
}

// Refuse implements dispatch.Refuser.
func (d *Domain) Refuse(s peer.Session, call peer.Call, _ string, code wire.Code, text string) {
	d.requests.Requested(call.Type)
	d.requests.ReplyError(s, call, code, text)
}

// answer sends a failure, or the success of a request whose reply has no fields.
func (d *Domain) answer(r request, f failure) {
	if f.code == 0 {
		r.session.Reply(r.call, domain.Success)
	} else {
		d.requests.ReplyError(r.session, r.call, f.code, f.text)
	}
}

// Create starts a file or a pipe (T-01).
func (d *Domain) Create(s peer.Session, call peer.Call, req wire.AttachmentCreateRequestView, beyondBound error) {
	d.requests.Requested(call.Type)
	var reply wire.AttachmentCreateReply
	_, _ = rand.Read(reply.Key[:]) // it never fails
	name := nameOf(s.Family(), reply.Key)
	f := authorize(s, &req, beyondBound)
	if f.code == 0 && !req.Pipe {
		f = d.checkRoom(name.Family, req.Value)
	}
	if f.code == 0 {
		f = d.start(s, name, &req)
	}
	if f.code != 0 {
		d.answer(request{s, call}, f.forFile(req.Value))
		return
	}
	reply.ID = name.ID
	s.Reply(call, domain.Encode(&reply))
}

// carriers are the schemes whose messages can name a payload, with the access that storing or sending one needs.
var carriers = map[string]struct {
	grammar *pattern.Grammar
	level   wire.AccessLevel
}{
	route.KV.Scheme:     {&route.KV, wire.AccessWrite},
	route.Queue.Scheme:  {&route.Queue, wire.AccessSend},
	route.Stream.Scheme: {&route.Stream, wire.AccessWrite},
	route.RPC.Scheme:    {&route.RPC, wire.AccessExchange},
}

func authorize(s peer.Session, req *wire.AttachmentCreateRequestView, beyondBound error) failure {
	text := string(req.Route)
	if beyondBound != nil {
		return badRequest("%s", codec.AsError(beyondBound).Text())
	}
	scheme, _, found := strings.Cut(text, "://")
	if !found { // a KV route may come without its scheme
		scheme = route.KV.Scheme
	}
	carrier, known := carriers[scheme]
	if !known {
		return badRequest("only kv, queue, stream and rpc routes have payloads; for a notice, store the payload in KV and publish its key")
	}
	if req.Value {
		if req.Pipe || scheme != route.Queue.Scheme {
			return badRequest("value needs the route of a queue, and cannot be combined with pipe")
		}
		carrier.level = wire.AccessConsume
	}
	r, err := carrier.grammar.ParseRoute(text)
	if err != nil {
		return badRequest("%v", err)
	}
	if !s.AuthorizeRoute(carrier.level, r) {
		return failure{wire.CodeAttachmentUnauthorized, wire.TextPermissionDenied}
	}
	return failure{}
}

// forFile returns a failure as the writer of a file gets it. For a large value a lack of room is "busy", because a worker
// repeats the upload after that, whereas after "full" it completes its job without the result.
func (f failure) forFile(isValue bool) failure {
	if isValue && f.code == wire.CodeAttachmentFull {
		f.code = wire.CodeAttachmentBusy
	}
	return f
}

// checkRoom returns why a family cannot begin a file.
func (d *Domain) checkRoom(family uint32, isValue bool) (f failure) {
	room := d.Store.For(family).FileRoom
	if isValue {
		room = d.Store.For(family).ValueRoom
	}
	f.code, f.text = room(0)
	return f
}

// start adds a transfer if the limits allow one more.
func (d *Domain) start(s peer.Session, name filestore.Name, req *wire.AttachmentCreateRequestView) failure {
	d.mu.Lock()
	defer d.mu.Unlock()
	most, names := d.Limits.AttachmentsPerFamilyMax, d.Store.FileStore().Usage(name.Family).CountedNames()
	if req.Value {
		names -= most / 2
	}
	if names >= most {
		return failure{wire.CodeAttachmentFull, fmt.Sprintf("the tenant has reached attachments_per_family_max (%d files and pipes)", most)}
	}
	if req.Pipe {
		return d.startPipe(s, name)
	}
	return d.startUpload(name, req.Value)
}

func (d *Domain) find(name filestore.Name) transfer {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.transfers[name]
}

func (d *Domain) endingOf(name filestore.Name) *ending {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.endings[name]
}

// retire takes a transfer out of the table. It remembers its ending, if there is one, for attachment_idle_ms, unless the family has
// attachments_per_family_max of those. The domain's lock is held.
func (d *Domain) retire(name filestore.Name, e *ending) {
	delete(d.transfers, name)
	if e == nil || d.ctx.Err() != nil || d.remembered[name.Family] >= d.Limits.AttachmentsPerFamilyMax {
		return
	}
	d.endings[name] = e
	d.remembered[name.Family]++
	e.forget = d.Clock.AfterFunc(d.idleTime(), func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		delete(d.endings, name)
		d.remembered[name.Family]--
	})
}

// Write takes one block (T-02).
func (d *Domain) Write(s peer.Session, call peer.Call, req wire.AttachmentWriteRequestView) {
	d.requests.Requested(call.Type)
	r, name := request{s, call}, nameOf(s.Family(), req.Key)
	if t := d.find(name); t != nil && t.write(r, req) {
		return
	}
	if e := d.endingOf(name); e != nil && e.code != 0 {
		d.answer(r, e.failure)
	} else if e != nil {
		d.answer(r, checkBlock(sequence{size: e.size, ended: true}, req))
	} else if size, found := d.Store.FileStore().Confirmed(name); found {
		d.answer(r, checkBlock(sequence{size: size, ended: true}, req))
	} else {
		d.answer(r, unknown)
	}
}

// sequence is how far the blocks of a transfer have been accepted.
type sequence struct {
	size  uint64
	ended bool // by the last block
}

// next returns the number of accepted blocks.
func (q sequence) next() uint64 {
	if q.ended {
		return filestore.Blocks(q.size)
	}
	return q.size / blockBytes
}

// accept counts the next block.
func (q *sequence) accept(data []byte) {
	q.size += uint64(len(data))
	q.ended = len(data) < blockBytes
}

// checkBlock rejects a block unless it is intact, and either the next one or the repeat of an earlier one.
func checkBlock(q sequence, req wire.AttachmentWriteRequestView) failure {
	switch number := uint64(req.Block); {
	case filestore.Checksum(req.Block, req.Data) != req.Crc:
		return failure{wire.CodeAttachmentCorrupt, fmt.Sprintf("block %d does not match its checksum", number)}
	case number >= q.next() && q.ended:
		return badRequest("block %d follows the last block, %d", number, q.next()-1)
	case number > q.next():
		return badRequest("block %d is out of order; block %d is next", number, q.next())
	case number < q.next() && len(req.Data) != filestore.DataLength(q.size, req.Block):
		return badRequest("block %d is repeated with another length", number)
	}
	return failure{}
}

// Drop cancels a pipe or an unfinished upload (T-04).
func (d *Domain) Drop(s peer.Session, call peer.Call, req wire.AttachmentDropRequestView) {
	d.requests.Requested(call.Type)
	if t := d.find(filestore.Name{Family: s.Family(), ID: req.ID}); t != nil {
		t.abort("it was dropped")
	}
	s.Reply(call, domain.Success)
}

// Run is part of domain.Domain. Timers and goroutines of the transfers do the work, so it only ends them.
func (d *Domain) Run(ctx context.Context) {
	<-ctx.Done()
	d.Close()
}

// Close aborts all transfers, and returns when none uses the store any more. No session is open.
func (d *Domain) Close() {
	d.stop()
	d.mu.Lock()
	open := slices.Collect(maps.Values(d.transfers))
	for _, e := range d.endings {
		e.forget.Stop()
	}
	d.mu.Unlock()
	for _, t := range open {
		t.abort("the broker is shutting down")
	}
	d.loans.removeAll()
	d.workers.Wait()
}

// EndRegistrations is part of domain.Domain. There are none.
func (*Domain) EndRegistrations(peer.Session) {}

// Idle is part of domain.Domain. It includes the sweep.
func (d *Domain) Idle() (mark uint64, idle bool) {
	rounds, idle := d.Store.FileStore().Idle()
	return rounds + d.begun.Load(), idle && d.working.Load() == 0
}

// Status is part of domain.Domain.
func (d *Domain) Status(s *adminapi.Status) {
	files := d.Store.FileStore().Total()
	d.mu.Lock()
	defer d.mu.Unlock()
	s.Attachments = adminapi.AttachmentStatus{
		Files: uint64(files.Complete), Bytes: uint64(files.Bytes), Missing: uint64(files.Missing),
		Uploads: uint64(len(d.transfers) - d.pipes), Pipes: uint64(d.pipes),
	}
}

// PipeBytes returns what the pipes have reserved of attachment_pipe_bytes_max.
func (d *Domain) PipeBytes() int64 { return d.windows.Used() }

// Sample is part of domain.Domain.
func (d *Domain) Sample() {
	var s adminapi.Status
	d.Status(&s)
	m, now := d.metrics, s.Attachments
	m.Files.Set(float64(now.Files))
	m.FileBytes.Set(float64(now.Bytes))
	m.MissingFiles.Set(float64(now.Missing))
	m.Transfers.WithLabelValues(wayUpload).Set(float64(now.Uploads))
	m.Transfers.WithLabelValues(wayPipe).Set(float64(now.Pipes))
}
