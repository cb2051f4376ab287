package attachment

import (
	"context"
	"fmt"
	"sync"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/filestore"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// upload is an unfinished file. It belongs to no session, so it goes on after a lost connection. A goroutine runs while it has writes,
// and answers them in order.
type upload struct {
	domain  *Domain
	name    filestore.Name
	file    *store.Upload // of the goroutine
	ctx     context.Context
	cancel  context.CancelFunc
	isValue bool // of a step or a job

	mu       sync.Mutex
	accepted sequence
	stored   uint64 // blocks
	writes   domain.Queue[fileWrite]
	running  bool
	over     bool    // it has left the table
	failure  failure // unless the file is complete
	active   clock.Instant
	idle     clock.Timer
}

// fileWrite is a WRITE that waits for the disk.
type fileWrite struct {
	request
	came     clock.Instant
	buffer   *buffer // nil for a repeat, which only waits for the writes before it
	block    filestore.Block
	answered chan struct{} // nil unless the session waits
}

// startUpload is called with the domain's lock.
func (d *Domain) startUpload(name filestore.Name, isValue bool) failure {
	file, err := d.Store.For(name.Family).Upload(name.ID)
	if err != nil {
		return failure{wire.CodeAttachmentBackendError, err.Error()}
	}
	if isValue {
		file.MarkValue()
	}
	u := &upload{domain: d, name: name, file: file, isValue: isValue, active: d.Clock.Now()}
	u.ctx, u.cancel = context.WithCancel(d.ctx)
	u.mu.Lock() // nothing else knows it yet, but the timer will
	defer u.mu.Unlock()
	u.idle = clock.At(d.Clock, u.active.Add(d.idleTime()), u.checkIdle)
	d.transfers[name] = u
	return failure{}
}

// write queues a block. If too many wait for the disk, it returns only when the block is written, so that the session is not read.
func (u *upload) write(r request, req wire.AttachmentWriteRequestView) bool {
	answered, open := u.enqueue(r, req)
	if answered != nil {
		<-answered
	}
	return open
}

func (u *upload) enqueue(r request, req wire.AttachmentWriteRequestView) (answered chan struct{}, open bool) {
	d := u.domain
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.over {
		return nil, false
	}
	if f := u.check(req); f.code != 0 {
		d.answer(r, f)
		return nil, true
	}
	w := fileWrite{request: request{r.session, r.session.Hold(r.call)}, came: d.Clock.Now()}
	if uint64(req.Block) == u.accepted.next() {
		u.accepted.accept(req.Data)
		w.buffer = buffers.Get().(*buffer)
		w.block = filestore.NewBlock(w.buffer[:], req.Crc, req.Data)
		if !d.queued.Take(u.name.Family, blockBytes) {
			d.queued.Add(u.name.Family, blockBytes)
			w.answered = make(chan struct{})
		}
	}
	u.writes.Push(w)
	u.wake()
	return w.answered, true
}

// check rejects a block. Only one that makes the file too large ends the upload.
func (u *upload) check(req wire.AttachmentWriteRequestView) failure {
	f, limit, most := checkBlock(u.accepted, req), "attachment_bytes_max", u.domain.Limits.AttachmentBytesMax
	if u.isValue && most > bounds.QueueValueBytesMax {
		limit, most = "queue_value_bytes_max", bounds.QueueValueBytesMax
	}
	switch {
	case f.code != 0 || uint64(req.Block) < u.accepted.next():
	case uint64(req.Block) >= u.stored+window:
		f = badRequest("more than attachment_window_max (%d) blocks are unanswered", window)
	case u.accepted.size+uint64(len(req.Data)) > uint64(most):
		f = failure{wire.CodeAttachmentTooLarge, fmt.Sprintf("the file exceeds %s (%d bytes)", limit, most)}
		u.end(f)
	}
	return f
}

// wake starts the goroutine if it does not run. The lock is held.
func (u *upload) wake() {
	if u.running {
		return
	}
	u.running = true
	u.domain.working.Add(1)
	u.domain.begun.Add(1)
	u.domain.workers.Go(u.run)
}

func (u *upload) run() {
	defer u.domain.working.Add(-1)
	u.mu.Lock()
	defer u.mu.Unlock()
	for u.writes.Len() > 0 && !u.over {
		u.storeFirst()
	}
	if u.failure.code != 0 {
		u.mu.Unlock()
		u.file.Abort() // first, so that a client that learns of the failure finds the space free
		u.mu.Lock()
	}
	for u.writes.Len() > 0 {
		u.answerFirst(u.failure)
	}
	u.running, u.active = false, u.domain.Clock.Now()
}

// storeFirst stores and answers the first write, or ends the upload. It releases the lock meanwhile.
func (u *upload) storeFirst() {
	block := u.writes.First().block
	if block == nil {
		u.answerFirst(failure{})
		return
	}
	u.mu.Unlock()
	code, text := u.file.Append(u.ctx, block)
	u.mu.Lock()
	if code != 0 {
		u.end(failure{code, text}.forFile(u.isValue))
		return
	}
	u.stored++
	u.domain.moved.up.Add(float64(len(block.Data())))
	if block.Last() {
		u.end(failure{})
		u.failure = failure{} // a DROP that came during the sync was too late
	}
	u.answerFirst(failure{})
}

func (u *upload) answerFirst(f failure) {
	d, w := u.domain, u.writes.Pop()
	if w.buffer != nil {
		w.buffer.release()
		d.queued.Release(u.name.Family, blockBytes)
	}
	d.requests.Answered(w.call.Type, d.Clock.Now().Sub(w.came))
	d.answer(w.request, f)
	if w.answered != nil {
		close(w.answered)
	}
}

// end takes the upload out of the table, and leaves the rest to the goroutine. The lock is held.
func (u *upload) end(f failure) {
	if u.over {
		return
	}
	u.over, u.failure = true, f
	u.cancel()
	u.idle.Stop()
	u.wake()
	var e *ending
	if f.code != 0 && f.code != wire.CodeAttachmentNotFound {
		e = &ending{failure: f}
	}
	u.domain.mu.Lock()
	defer u.domain.mu.Unlock()
	u.domain.retire(u.name, e)
}

func (u *upload) abort(reason string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.end(failure{wire.CodeAttachmentNotFound, "the upload has ended: " + reason})
}

// checkIdle ends an upload that has got no block for attachment_idle_ms. The time that the disk takes does not count.
func (u *upload) checkIdle() {
	d := u.domain
	u.mu.Lock()
	defer u.mu.Unlock()
	switch deadline := u.active.Add(d.idleTime()); {
	case u.over:
	case u.running:
		u.idle.Reset(d.idleTime())
	case d.Clock.Now() < deadline:
		clock.ResetAt(d.Clock, u.idle, deadline)
	default:
		d.metrics.IdleTotal.WithLabelValues(wayUpload).Inc()
		u.end(unknown)
	}
}
