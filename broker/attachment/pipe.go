package attachment

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store/filestore"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// pipe hands blocks from one session to another. A WRITE is answered when a READ has taken its block, which is all the flow control
// there is (T-06). Whatever would leave a hole aborts the pipe.
type pipe struct {
	domain *Domain
	name   filestore.Name

	mu                      sync.Mutex
	creator, writer, reader uint64 // numbers of sessions; 0 until the first WRITE or READ
	accepted                sequence
	taken                   uint64      // blocks that READs have taken
	writes                  []pipeWrite // parked, at most a window of them
	reads                   []request   // parked, for the blocks from taken on
	over                    bool
	moved                   clock.Instant // when a block last came or went
	idleSince               clock.Instant
	idle                    clock.Timer
	link                    *Link // nil unless a call names it
	isBody                  bool  // a call has announced bodySize, which then holds for good
	bodySize                uint64
	reserved                int64 // of attachment_pipe_bytes_max
}

// pipeWrite is a WRITE whose block has not been read.
type pipeWrite struct {
	request
	buffer *buffer // nil for a repeat, which only waits for the writes before it
	reply  []byte  // to the READ
	bytes  int
}

// hasRoom reports whether a family may reserve n more bytes for pipes. Its floor holds one call
// however small its share is (T-14).
func (d *Domain) hasRoom(family uint32, n int64) bool {
	floor := min(d.Limits.AttachmentPipeFloorBytes, d.Limits.AttachmentPipeBytesMax)
	return d.windows.UsedBy(family)+n <= floor || d.windows.Fits(family, n)
}

// startPipe is called with the domain's lock, so no other pipe takes the room meanwhile.
func (d *Domain) startPipe(s peer.Session, name filestore.Name) failure {
	if !d.hasRoom(name.Family, windowBytes) {
		return failure{wire.CodeAttachmentBusy, "too many pipes are open: attachment_pipe_bytes_max is reached"}
	}
	d.windows.Add(name.Family, windowBytes)
	p := &pipe{domain: d, name: name, creator: s.Number(), reserved: windowBytes, moved: d.Clock.Now(), idleSince: d.Clock.Now()}
	p.mu.Lock() // nothing else knows it yet, but the timer will
	defer p.mu.Unlock()
	p.idle = clock.At(d.Clock, p.idleSince.Add(d.idleTime()), p.checkIdle)
	d.transfers[name] = p
	d.pipes++
	d.Store.FileStore().AddPipe(name)
	d.noteUser(p.creator, p)
	return failure{}
}

// noteUser makes a pipe end with a session. The domain's lock is held.
func (d *Domain) noteUser(session uint64, p *pipe) {
	if d.sessions[session] == nil {
		d.sessions[session] = map[*pipe]bool{}
	}
	d.sessions[session][p] = true
}

// claim gives one end of the pipe to the first session that uses it, and reports whether s is that session.
func (p *pipe) claim(end *uint64, s peer.Session) bool {
	if *end == 0 {
		*end = s.Number()
		p.domain.mu.Lock()
		defer p.domain.mu.Unlock()
		p.domain.noteUser(*end, p)
	}
	return *end == s.Number()
}

func park(r request) request { return request{r.session, r.session.Park(r.session.Hold(r.call))} }

func (p *pipe) write(r request, req wire.AttachmentWriteRequestView) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.over {
		return false
	}
	if !p.claim(&p.writer, r.session) {
		p.domain.answer(r, badRequest("another session writes this pipe"))
		return true
	}
	if f := p.accept(r, req); f.code != 0 {
		p.reject(r, f)
		return true
	}
	p.match()
	return true
}

// accept parks a WRITE, or returns why it cannot.
func (p *pipe) accept(r request, req wire.AttachmentWriteRequestView) failure {
	if f := checkBlock(p.accepted, req); f.code != 0 {
		return f
	}
	if len(p.writes) >= window {
		return badRequest("more than attachment_window_max (%d) blocks are unanswered", window)
	}
	var w pipeWrite
	if uint64(req.Block) == p.accepted.next() {
		p.accepted.accept(req.Data)
		if f := p.checkSize(p.bodySize); p.isBody && f.code != 0 {
			return f
		}
		w.buffer, w.bytes = buffers.Get().(*buffer), len(req.Data)
		w.reply = encodeBlock(w.buffer, req.Crc, req.Data)
		p.noteBlock()
	}
	w.request = park(r)
	p.writes = append(p.writes, w)
	return failure{}
}

// checkSize rejects a large body that does not have the size which its call has announced.
func (p *pipe) checkSize(size uint64) failure {
	if p.accepted.size > size || p.accepted.ended && p.accepted.size < size {
		return badRequest("the blocks do not add up to the body's size of %d bytes", size)
	}
	return failure{}
}

// read executes a READ. It returns false if the pipe has ended, and then has not answered.
func (p *pipe) read(r request, number uint32) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch next := p.taken + uint64(len(p.reads)); {
	case p.over:
		return false
	case !p.claim(&p.reader, r.session):
		p.domain.answer(r, badRequest("another session reads this pipe"))
	case uint64(number) != next:
		p.reject(r, badRequest("block %d is out of order; block %d of the pipe is read next", number, next))
	case len(p.reads) >= window:
		p.reject(r, badRequest("more than attachment_window_max (%d) blocks are unanswered", window))
	default:
		p.reads = append(p.reads, park(r))
		p.match()
	}
	return true
}

func (p *pipe) noteBlock() {
	p.moved = p.domain.Clock.Now()
	p.idleSince = p.moved
}

// match hands over the blocks for which READs wait.
func (p *pipe) match() {
	for len(p.writes) > 0 && (p.writes[0].buffer == nil || len(p.reads) > 0) {
		w := p.writes[0]
		if w.buffer != nil && !p.deliver(w) {
			p.fail("the reader has disconnected")
			return
		}
		p.writes = slices.Delete(p.writes, 0, 1)
		p.domain.answer(w.request, failure{})
	}
	if p.accepted.ended && p.taken == p.accepted.next() {
		for i, r := range p.reads {
			replyEmpty(r, uint32(p.taken)+uint32(i))
		}
		p.end(&ending{pipe: true, size: p.accepted.size})
	}
}

// deliver answers the first READ with a block, and reports whether its session has taken that.
func (p *pipe) deliver(w pipeWrite) bool {
	r := p.reads[0]
	p.reads = slices.Delete(p.reads, 0, 1)
	if !r.session.Reply(r.call, w.reply) {
		return false
	}
	w.buffer.release()
	p.taken++
	p.noteBlock()
	p.domain.moved.piped.Add(float64(w.bytes))
	return true
}

// reject answers a bad request, and aborts the pipe.
func (p *pipe) reject(r request, f failure) {
	p.domain.answer(r, f)
	p.fail(f.text)
}

// fail answers all parked requests with the reason, and ends the pipe. The lock is held.
func (p *pipe) fail(reason string) {
	if p.over {
		return
	}
	f := failure{wire.CodeAttachmentAborted, "the pipe was aborted: " + reason}
	writes, reads := p.writes, p.reads
	p.end(&ending{failure: f, pipe: true})
	for _, w := range writes {
		if w.buffer != nil {
			w.buffer.release()
		}
		p.domain.answer(w.request, f)
	}
	for _, r := range reads {
		p.domain.answer(r, f)
	}
}

// end frees what the pipe has reserved. The lock is held.
func (p *pipe) end(e *ending) {
	d := p.domain
	p.over, p.writes, p.reads = true, nil, nil
	p.idle.Stop()
	d.mu.Lock()
	defer d.mu.Unlock()
	d.retire(p.name, e)
	d.pipes--
	d.windows.Release(p.name.Family, p.reserved)
	d.Store.FileStore().RemovePipe(p.name)
	for _, session := range [...]uint64{p.creator, p.writer, p.reader} {
		delete(d.sessions[session], p)
		if len(d.sessions[session]) == 0 {
			delete(d.sessions, session)
		}
	}
}

func (p *pipe) abort(reason string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.fail(reason)
}

// checkIdle aborts a pipe that has moved no block for attachment_idle_ms. The time that its call waits for a worker does not count.
func (p *pipe) checkIdle() {
	d := p.domain
	p.mu.Lock()
	defer p.mu.Unlock()
	switch deadline := p.idleSince.Add(d.idleTime()); {
	case p.over:
	case p.link != nil && !p.link.started:
		p.idle.Reset(d.idleTime())
	case d.Clock.Now() < deadline:
		clock.ResetAt(d.Clock, p.idle, deadline)
	default:
		d.metrics.IdleTotal.WithLabelValues(wayPipe).Inc()
		p.fail(fmt.Sprintf("no block moved for attachment_idle_ms (%d)", d.Limits.AttachmentIdleMs))
	}
}

// cancel answers a parked request as cancelled, and aborts the pipe. It reports whether the request was parked here.
func (p *pipe) cancel(r request) bool {
	same := func(other request) bool {
		return other.session.Number() == r.session.Number() && other.call.Ticket == r.call.Ticket
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if i := slices.IndexFunc(p.reads, same); i >= 0 {
		r = p.reads[i]
		p.reads = slices.Delete(p.reads, i, i+1)
	} else if i := slices.IndexFunc(p.writes, func(w pipeWrite) bool { return same(w.request) }); i >= 0 {
		r = p.writes[i].request
		p.writes = slices.Delete(p.writes, i, i+1)
	} else {
		return false
	}
	p.reject(r, failure{wire.CodeRequestCancelled, "a request was cancelled"})
	return true
}

// pipesOf returns the pipes that a session uses.
func (d *Domain) pipesOf(s peer.Session) []*pipe {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Collect(maps.Keys(d.sessions[s.Number()]))
}

// Cancel fails a parked WRITE or READ of a pipe. One of a file is not cancelled, because it does not wait for another client.
func (d *Domain) Cancel(s peer.Session, call peer.Call) bool {
	return slices.ContainsFunc(d.pipesOf(s), func(p *pipe) bool { return p.cancel(request{s, call}) })
}

// CloseSession is part of domain.Domain. It aborts the session's pipes, and leaves its uploads for the next session.
func (d *Domain) CloseSession(s peer.Session) {
	for _, p := range d.pipesOf(s) {
		p.abort("a session that used it has ended")
	}
}

// Disconnect is CloseSession.
func (d *Domain) Disconnect(s peer.Session) bool {
	d.CloseSession(s)
	return false
}
