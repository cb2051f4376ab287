package attachment

import (
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/filestore"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Link ties a pipe or a complete file to a call or one of its frames. Its methods neither wait nor call back, so the caller may hold
// a lock. They do nothing on nil, and the first of Release and Abort ends the link.
type Link struct {
	domain *Domain
	name   filestore.Name
	size   uint64
	isBody bool
	hold   *store.Hold // of a file
	pipe   *pipe

	started, ended bool // guarded by the pipe's lock
}

// Attach returns the link of a payload that a call names. The size is that of the file or of the large body, and 0 for an attachment
// in a pipe. A pipe can have one call, and is not idle until Start.
func (d *Domain) Attach(family uint32, f store.File, isBody bool) (l *Link, code wire.Code, text string) {
	if d == nil || !f.Present() {
		return nil, unknown.code, unknown.text
	}
	l = &Link{domain: d, name: filestore.Name{Family: family, ID: f.ID}, size: f.Size, isBody: isBody}
	if p, isPipe := d.find(l.name).(*pipe); isPipe {
		if refusal, open := p.attach(l); refusal.code != 0 {
			return nil, refusal.code, refusal.text
		} else if open {
			return l, 0, ""
		}
	}
	if e := d.endingOf(l.name); e != nil && e.pipe && e.code != 0 {
		return nil, e.code, e.text
	}
	if l.hold, code, text = d.Store.For(family).Hold(f); code != 0 {
		return nil, code, text
	}
	return l, 0, ""
}

func (p *pipe) attach(l *Link) (refusal failure, open bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.over:
		return failure{}, false
	case p.link != nil:
		return badRequest("the pipe belongs to another call or frame"), true
	case !l.isBody && l.size != 0:
		return badRequest("an attachment in a pipe has the size 0"), true
	case p.isBody && (!l.isBody || l.size != p.bodySize):
		return badRequest("an earlier call has named the pipe as a body of %d bytes", p.bodySize), true
	}
	if l.isBody {
		if refusal = p.checkSize(l.size); refusal.code != 0 {
			return refusal, true
		}
		p.becomeBody(l.size)
	}
	p.link, l.pipe = l, p
	return failure{}, true
}

// becomeBody frees the part of the pipe's window that a body of that size cannot fill.
func (p *pipe) becomeBody(size uint64) {
	needed := int64(min(filestore.Blocks(size), window)) * blockBytes
	p.domain.windows.Release(p.name.Family, p.reserved-needed)
	p.isBody, p.bodySize, p.reserved = true, size, needed
}

// Start notes that the other side has been told the ID. A pipe's idle time runs from now.
func (l *Link) Start() {
	if l == nil || l.pipe == nil {
		return
	}
	l.pipe.mu.Lock()
	defer l.pipe.mu.Unlock()
	if !l.started && !l.ended {
		l.started, l.pipe.idleSince = true, l.domain.Clock.Now()
	}
}

// Crowded reports whether it is the link of a pipe, and its family has used more than three
// quarters of its room for pipes, or has no window left for an answer.
func (l *Link) Crowded() bool {
	if l == nil || l.pipe == nil {
		return false
	}
	return !l.domain.hasRoom(l.name.Family, max(l.domain.windows.UsedBy(l.name.Family)/3, windowBytes))
}

// Progress returns when a block of the pipe last moved, or when the file was last read.
func (l *Link) Progress() clock.Instant {
	switch {
	case l == nil:
		return 0
	case l.pipe == nil:
		return l.domain.Store.FileStore().Used(l.name)
	}
	l.pipe.mu.Lock()
	defer l.pipe.mu.Unlock()
	return l.pipe.moved
}

// Release ends the link of a call that has succeeded. A pipe lives until it is read or idle, and a file for attachment_idle_ms. Before
// Start it frees a pipe for another call.
func (l *Link) Release() {
	l.end(func(p *pipe) {
		if !l.started {
			p.link, p.idleSince = nil, l.domain.Clock.Now()
		}
	})
}

// Abort ends the link of a call that has failed. Both ends of a pipe get the reason.
func (l *Link) Abort(reason string) { l.end(func(p *pipe) { p.fail(reason) }) }

func (l *Link) end(withPipe func(*pipe)) {
	if l == nil {
		return
	}
	l.hold.Release()
	if l.pipe == nil {
		return
	}
	l.pipe.mu.Lock()
	defer l.pipe.mu.Unlock()
	if !l.ended {
		l.ended = true
		withPipe(l.pipe)
	}
}
