package queue

import (
	"math"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// The bytes that a page has for messages, and those of a message beside its strings and body.
var (
	pageRoom  = bounds.ReplyValueMax - len(domain.Encode(&wire.QueuePeekReply{HasNext: true}))
	infoFrame = len(domain.Encode(&wire.QueueMessageInfo{}))
)

// Peek replies with one page of a queue's messages in the order of their ids.
func (d *Domain) Peek(s peer.Session, call peer.Call, r pattern.Route, req wire.QueuePeekRequestView) {
	d.Execute(s, call, store.Reading, len(req.Route), func(f *family, now clock.Instant) {
		f.Serve(now)
		q, known := f.queues.Get(r.Path())
		if !known || req.After == math.MaxUint64 {
			s.Reply(call, domain.Encode(&wire.QueuePeekReply{}))
			return
		}
		answer := func(call peer.Call) {
			var p page
			f.Do(func() { p = q.page(&req) })
			if reply, corrupt := p.read(); corrupt != nil {
				f.ReplyCorrupt(s, call, corrupt.name())
			} else {
				s.Reply(call, reply)
			}
		}
		if q.changing() || q.counts[stub] > 0 { // they may be this session's (ST-04)
			f.AfterFlush(s, call, answer)
		} else {
			f.Then(func() { answer(call) })
		}
	})
}

// page is a moment of some messages, without what the store has of them.
type page struct {
	items []pageItem
	next  uint64 // the last id that was looked at, if more follow
}

type pageItem struct {
	message *message
	details *details
	info    wire.QueueMessageInfo
}

// page looks at no more than a slice of messages.
func (q *queue) page(req *wire.QueuePeekRequestView) (p page) {
	table, most := &q.messages, bounds.QueueBatchMax
	if req.HasState && req.State == wire.QueueMessageStateDead {
		table = &q.dead
	}
	if req.HasPageSize {
		most = int(req.PageSize)
	}
	seen, last := 0, req.After
	table.Ascend(req.After+1, func(id uint64, m *message) bool {
		if seen == bounds.StorageSliceMax || len(p.items) == most {
			p.next = last
			return false
		}
		seen++
		last = id
		if info := m.info(); m.state != storing && m.state != stub && (!req.HasState || info.State == req.State) {
			p.items = append(p.items, pageItem{m, m.details, info})
		}
		return true
	})
	return p
}

func (m *message) info() wire.QueueMessageInfo {
	info := wire.QueueMessageInfo{ID: m.id, Attempts: m.attempts, SentAt: uint64(m.sentMs(m.dueMs)), Size: uint32(m.bodySize())}
	switch m.state {
	case ready:
		info.State = wire.QueueMessageStateReady
	case delayed:
		info.State, info.ReadyAt, info.HasReadyAt = wire.QueueMessageStateDelayed, uint64(m.lastDueMs()), true
	case blocked: // released clients know no such state
		info.State = wire.QueueMessageStateDelayed
	case dead:
		info.State = wire.QueueMessageStateDead
	default:
		info.State = wire.QueueMessageStateReserved
	}
	return info
}

// read returns the reply, without the lock. A body that fits no reply is left out and fills its page,
// so that a page never reads much more than it returns. A corrupt dead letter is listed without
// body and headers. A page ends in front of any other corrupt message, or fails if it begins there.
func (p page) read() (value []byte, corrupt *message) {
	reply, room := wire.QueuePeekReply{Next: p.next}, pageRoom
	for i, item := range p.items {
		c, found, err := item.message.read(item.details, false)
		if err != nil && item.info.State != wire.QueueMessageStateDead {
			if i == 0 {
				return nil, item.message
			}
			reply.Next = p.items[i-1].info.ID
			break
		}
		if err != nil {
			c.reason = unreadable.String()
		} else if !found {
			continue
		}
		info := item.info
		info.Headers, info.LastError = c.headers, c.reason
		size := infoFrame + int(item.details.headerBytes) + len(c.reason) + lengthBytes + len(c.body)
		if info.HasReadyAt {
			size += 8
		}
		if size <= pageRoom && found && item.details.largeBody == 0 {
			info.Body, info.HasBody = c.body, true
		}
		room -= min(size, pageRoom)
		if room < 0 {
			reply.Next = p.items[i-1].info.ID
			break
		}
		reply.Messages = append(reply.Messages, info)
	}
	reply.HasNext = reply.Next != 0
	return domain.Encode(&reply), nil
}

// ReadBody replies with the body of a message in any state.
func (d *Domain) ReadBody(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueReadBodyRequestView) {
	d.Execute(s, call, store.Reading, len(req.Route), func(f *family, _ clock.Instant) {
		m := f.present(s, call, r, req.MessageID)
		if m == nil {
			return
		}
		history := m.details
		f.Then(func() { f.answerBody(s, call, m, history) })
	})
}

// answerBody runs without the lock.
func (f *family) answerBody(s peer.Session, call peer.Call, m *message, d *details) {
	var files store.Files
	value, found, err := m.body(false)
	if found {
		files, found, err = m.files(d)
	}
	switch files, fetchable := f.FilesFor(s, files); {
	case err != nil:
		f.ReplyCorrupt(s, call, m.name())
	case !found:
		f.notFound(s, call)
	case !fetchable:
		f.ReplyError(s, call, wire.CodeAttachmentUnsupported, domain.TextUnfetchable)
	default:
		list := domain.ListFiles[wire.QueueFile](nil, 0, files)
		s.Reply(call, domain.Encode(&wire.QueueReadBodyReply{Body: value[:m.size], Files: list, HasFiles: files.Any()}))
	}
}
