package fitz

import (
	"cmp"
	"sync"

	"github.com/fitzwire/fitz/generated/go/cursor"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// readerPlace is where a reader stands. It decides which removed records the reader may pass over (S-64, S-65, S-67).
type readerPlace struct {
	given string // the option Cursor
	skips bool   // the option SkipRemoved

	mu         sync.Mutex
	at         cursor.Cursor
	knownEnd   uint64 // the largest end that the scope was seen to have
	horizon    uint64 // removed records below it are skipped
	unanchored bool   // the reader began without a position, and its first page will set the horizon
}

// begin sets the place that the options name, and reports a cursor that is invalid.
func (p *readerPlace) begin(selector string, o *ReadOptions) (err error) {
	p.given, p.skips = o.Cursor, o.SkipRemoved
	p.at = cursor.Cursor{DataID: o.DataID, Position: o.From}
	if o.Cursor != "" {
		p.at, err = cursor.Parse(o.Cursor, selector)
	}
	p.knownEnd = p.at.Position
	p.unanchored = p.at == cursor.Cursor{} && !o.FromEnd && !o.FailOnRemoved
	return err
}

func (p *readerPlace) current() cursor.Cursor {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.at
}

// text returns the reader's cursor.
func (p *readerPlace) text(selector string) string {
	at := p.current()
	if at.DataID == 0 && p.given != "" {
		return p.given
	}
	return at.Text(selector)
}

// located moves to the position that a LOCATE has found.
func (p *readerPlace) located(reply *wire.StreamLocateReply) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.at.DataID = cmp.Or(p.at.DataID, reply.DataID)
	p.at.Position, p.knownEnd = reply.Position, reply.Position
}

// fill makes a FETCH start at this place. A FETCH that may pass over removed records stops at the horizon, because
// those beyond it are an error.
func (p *readerPlace) fill(request *wire.StreamFetchRequest) {
	p.mu.Lock()
	defer p.mu.Unlock()
	request.Position, request.KnownEnd, request.DataID = p.at.Position, p.knownEnd, p.at.DataID
	request.HasDataID = request.DataID != 0
	switch {
	case p.skips, p.unanchored:
	case p.at.Position >= p.horizon:
		request.FailOnRemoved = true
	case !request.HasUntil || p.horizon < request.Until:
		request.Until, request.HasUntil = p.horizon, true
	}
}

// fetched notes what a page says about the log.
func (p *readerPlace) fetched(page *wire.StreamFetchReply) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.at.DataID = cmp.Or(p.at.DataID, page.DataID)
	p.knownEnd = max(p.knownEnd, page.End)
	if p.unanchored {
		p.horizon, p.unanchored = page.End, false
	}
}

// passRecord moves to the position after a record, and returns that place. A single stream loses only its oldest
// records, so any that is missing after this one was removed while the reader ran.
func (p *readerPlace) passRecord(position uint64, on axis) cursor.Cursor {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.at.Position = position
	if on == inResource {
		p.horizon = 0
	}
	return p.at
}

// passTo moves to the end of a page.
func (p *readerPlace) passTo(position uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.at.Position = position
}
