package queue

import (
	"math"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/queue/internal/state"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// The bytes that a page has for jobs, and those of a job beside its strings and body.
var (
	pageRoom  = bounds.ReplyValueMax - len(domain.Encode(&wire.QueuePeekReply{HasNext: true}))
	infoFrame = len(domain.Encode(&wire.QueueMessageInfo{}))
)

// Peek replies with one page of a queue's jobs in the order of their ids.
func (d *Domain) Peek(s peer.Session, call peer.Call, r pattern.Route, view wire.QueuePeekRequestView) {
	req := view.Owned()
	if req.HasGroup && d.rejectsEmpty(s, call, "group", req.Group) {
		return
	}
	d.Execute(s, call, store.Reading, len(req.Route), func(f *family, now clock.Instant) {
		f.Serve(now)
		q := f.Jobs.Queue(r.Path())
		if q == nil || req.After == math.MaxUint64 {
			s.Reply(call, domain.Encode(&wire.QueuePeekReply{}))
			return
		}
		answer := func(call peer.Call) {
			var p page
			f.Do(func() { p = pageOf(q, &req, s.Wants(wire.CapJobSteering), s.Wants(wire.CapJobStates)) })
			if reply, corrupt := p.read(f); corrupt != nil {
				f.ReplyCorrupt(s, call, corrupt.Name())
			} else {
				s.Reply(call, reply)
			}
		}
		if q.Changing() || q.Count(backlog.Stub) > 0 || f.isSteering(s) { // they may be this session's (ST-04)
			f.AfterFlush(s, call, answer)
		} else {
			f.Then(func() { answer(call) })
		}
	})
}

// page is a moment of some jobs, without what the store has of them.
type page struct {
	items     []pageItem
	next      uint64 // the last id that was looked at, if more follow
	withNames bool   // the session can decode groups, unique keys and priorities
}

type pageItem struct {
	state.Snapshot
	info wire.QueueMessageInfo
}

// pageOf looks at no more than a slice of jobs.
func pageOf(q *backlog.Queue, req *wire.QueuePeekRequest, withNames, withMarks bool) (p page) {
	table, most := q.Jobs(), bounds.QueueBatchMax
	if req.HasState && req.State == wire.QueueMessageStateDead {
		table = q.DeadLetters()
	}
	if req.HasGroup {
		if around := q.JobsAround(req.Group); around.Len() < table.Len() {
			table = around
		}
	}
	p.withNames = withNames
	if req.HasPageSize {
		most = int(req.PageSize)
	}
	seen, last := 0, req.After
	table.Ascend(req.After+1, func(id uint64, j *backlog.Job) bool {
		if seen == bounds.StorageSliceMax || len(p.items) == most {
			p.next = last
			return false
		}
		seen++
		last = id
		if req.HasGroup && j.Extras().Group != req.Group {
			return true
		}
		shown := j.Shown()
		if info := infoOf(shown); j.State() != backlog.Storing && j.State() != backlog.Stub && (!req.HasState || info.State == req.State) {
			if withNames {
				addNames(&info, shown)
			}
			info.Superseded = withMarks && shown.Superseded()
			info.HasSuperseded = info.Superseded
			p.items = append(p.items, pageItem{state.SnapshotOf(j), info})
		}
		return true
	})
	return p
}

func infoOf(j *backlog.Job) wire.QueueMessageInfo {
	info := wire.QueueMessageInfo{ID: j.ID, Attempts: j.Attempts, SentAt: uint64(j.SentMs()), Size: uint32(j.BodySize())}
	switch j.State() {
	case backlog.Ready:
		info.State = wire.QueueMessageStateReady
	case backlog.Delayed:
		info.State, info.ReadyAt, info.HasReadyAt = wire.QueueMessageStateDelayed, uint64(j.LastDueMs()), true
	case backlog.Blocked, backlog.Suspended: // released clients know no such state
		info.State = wire.QueueMessageStateDelayed
	case backlog.Dead:
		info.State = wire.QueueMessageStateDead
	default:
		info.State = wire.QueueMessageStateReserved
	}
	return info
}

func addNames(info *wire.QueueMessageInfo, j *backlog.Job) {
	x, blocked := j.Extras(), j.State() == backlog.Blocked || j.State() == backlog.Suspended
	info.Group, info.HasGroup, info.Unique, info.HasUnique = x.Group, x.Group != "", x.Unique, x.Unique != ""
	info.Priority, info.HasPriority, info.Blocked, info.HasBlocked = int32(j.Priority), j.Priority != 0, blocked, blocked
}

// read returns the reply, without the lock. A body that fits no reply is left out and fills its page,
// so that a page never reads much more than it returns. A corrupt dead letter is listed without
// body and headers. A page ends in front of any other corrupt job, or fails if it begins there.
func (p page) read(f *family) (value []byte, corrupt *state.Snapshot) {
	reply, room := wire.QueuePeekReply{Next: p.next}, pageRoom
	for i, item := range p.items {
		c, found, err := item.Read(f.State(), false)
		if err != nil && item.info.State != wire.QueueMessageStateDead {
			if i == 0 {
				return nil, &item.Snapshot
			}
			reply.Next = p.items[i-1].info.ID
			break
		}
		if err != nil {
			c.Reason = rows.Unreadable.String()
		} else if !found {
			continue
		}
		info := item.info
		info.Headers, info.LastError = c.Headers, c.Reason
		size := infoFrame + int(item.Details.HeaderBytes) + len(c.Reason) + lengthBytes + len(c.Body)
		if info.HasReadyAt {
			size += 8
		}
		if p.withNames {
			size += namesBytes(item.Details)
		}
		if info.Superseded {
			size += namesFrame // its item in another carrier is no larger
		}
		if size <= pageRoom && found && item.Details.LargeBody == 0 {
			info.Body, info.HasBody = c.Body, true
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

// ReadBody replies with the body of a job in any state.
func (d *Domain) ReadBody(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueReadBodyRequestView) {
	d.Execute(s, call, store.Reading, len(req.Route), func(f *family, _ clock.Instant) {
		if req.Finished && f.hasLeft(r, req.MessageID) {
			f.keptBody(s, call, r, req.MessageID)
		} else if j := f.present(s, call, r, req.MessageID); j != nil {
			x := state.SnapshotOf(j)
			f.Then(func() { f.answerBody(s, call, x) })
		}
	})
}

// answerBody runs without the lock.
func (f *family) answerBody(s peer.Session, call peer.Call, x state.Snapshot) {
	var files store.Files
	value, found, err := x.Body(f.State(), false)
	if found {
		files, found, err = x.Files(f.State())
	}
	switch {
	case err != nil:
		f.ReplyCorrupt(s, call, x.Name())
	case !found:
		f.notFound(s, call, false)
	default:
		f.replyBody(s, call, value[:x.Size], files)
	}
}

func (f *family) replyBody(s peer.Session, call peer.Call, body []byte, files store.Files) {
	files, fetchable := f.FilesFor(s, files)
	if !fetchable {
		f.ReplyError(s, call, wire.CodeAttachmentUnsupported, domain.TextUnfetchable)
		return
	}
	list := domain.ListFiles[wire.QueueFile](nil, 0, files)
	s.Reply(call, domain.Encode(&wire.QueueReadBodyReply{Body: body, Files: list, HasFiles: files.Any()}))
}
