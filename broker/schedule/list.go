package schedule

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// list answers when the changes before the request are flushed (ST-04).
func (d *Domain) list(s peer.Session, call peer.Call, page func(*family) domain.Message) {
	d.Execute(s, call, store.Reading, 0, func(f *family, _ clock.Instant) {
		answer := func(call peer.Call) { s.Reply(call, domain.Encode(page(f))) }
		if len(f.accepted) > 0 {
			f.AfterFlush(s, call, func(call peer.Call) { f.Do(func() { answer(call) }) })
		} else {
			answer(call)
		}
	})
}

// List returns one page of definitions from an offset, in the order of their routes (H-04).
func (d *Domain) List(s peer.Session, call peer.Call, req wire.ScheduleListRequestView) {
	limit := min(req.Limit, bounds.ScheduleListPageMax)
	if !req.HasLimit {
		limit = bounds.ScheduleListDefault
	} else if limit == 0 {
		limit = bounds.ScheduleListPageMax
	}
	d.list(s, call, func(f *family) domain.Message {
		reply := &wire.ScheduleListReply{Total: uint64(f.definitions.Len())}
		if req.Offset < reply.Total {
			from := f.definitions.PathAt(int(req.Offset))
			reply.Entries, _ = f.page(from, limit, len(domain.Encode(reply)), false)
		}
		return reply
	})
}

// ListV2 is H-05.
func (d *Domain) ListV2(s peer.Session, call peer.Call, req wire.ScheduleListV2RequestView) {
	prefix, from, limit := fmt.Sprintf("schedule-list-v1:%d:", s.Family()), "", min(req.Limit, bounds.ScheduleListPageMax)
	if last, ours := strings.CutPrefix(string(req.Continuation), prefix+route.Schedule.Scheme+"://"); ours {
		from = last + "\x00"
	}
	limit = cmp.Or(limit, bounds.ScheduleListDefault)
	d.list(s, call, func(f *family) domain.Message {
		reply := &wire.ScheduleListV2Reply{Continuation: prefix, HasContinuation: true}
		reply.Entries, reply.HasMore = f.page(from, limit, len(domain.Encode(reply)), true)
		if reply.HasContinuation = reply.HasMore; reply.HasMore {
			reply.Continuation += reply.Entries[len(reply.Entries)-1].Route
		}
		return reply
	})
}

// entryFrame is the bytes of an entry in a page beside route, cron and payload.
var entryFrame = len(domain.Encode(&wire.ScheduleEntry{})) + 1

// page returns the entries from a path on that fit beside a frame of that size, and with continued beside the route of the last.
func (f *family) page(from string, limit uint64, frame int, continued bool) (entries []wire.ScheduleEntry, more bool) {
	room := bounds.ReplyValueMax - frame
	f.definitions.Ascend(from, func(_ string, def *definition) bool {
		room -= entryFrame + def.size()
		if more = uint64(len(entries)) == limit || room < 0 || continued && room < len(def.Route); !more {
			entries = append(entries, def.ScheduleEntry)
		}
		return !more
	})
	return entries, more
}

// Describe returns one page of definitions with their options and state (H-18).
func (d *Domain) Describe(s peer.Session, call peer.Call, req wire.ScheduleDescribeRequestView) {
	from := ""
	if last, ours := strings.CutPrefix(string(req.After), route.Schedule.Scheme+"://"); ours {
		from = last + "\x00"
	}
	d.list(s, call, func(f *family) domain.Message { return f.describe(from, s.Wants(wire.CapJobEndings)) })
}

func (f *family) describe(from string, withEndings bool) *wire.ScheduleDescribeReply {
	reply := &wire.ScheduleDescribeReply{HasNext: true}
	room, present, more := bounds.ReplyValueMax-len(domain.Encode(reply)), f.look(), false
	var encoded []byte
	f.definitions.Ascend(from, func(_ string, def *definition) bool {
		info := wire.ScheduleInfo{
			Route: def.Route, Cron: def.Cron, Payload: def.Payload, TimeZone: def.when.Zone().String(),
			Single: def.Mode == wire.ScheduleDeliveryModeSingle, Misses: def.misses,
			NextAt: uint64(def.nextAt(present, f.cadenceOf(def).served).UnixMilli()),
		}
		if t := def.target; t != nil {
			info.Queue, info.HasQueue, info.Missed, info.HasMissed = t.queue.Text(), true, t.missed, true
			room -= t.options.describe(&info, withEndings)
		}
		encoded = domain.Append(encoded[:0], &info)
		room -= len(encoded)
		more = len(reply.Schedules) == bounds.ScheduleListPageMax || room < len(def.Route) // the route may become Next
		if !more {
			reply.Schedules = append(reply.Schedules, info)
		}
		return !more
	})
	reply.HasNext = more
	if more {
		reply.Next = reply.Schedules[len(reply.Schedules)-1].Route
	}
	return reply
}

// Schedules lists definitions for the admin interface.
func (d *Domain) Schedules(ctx context.Context, number uint32, sel pattern.Selector, yield func(adminapi.Schedule) bool) error {
	var present second
	served := map[second]second{}           // by tick
	describe := func(def definition) bool { // without the lock, because the next time can be years away
		item := adminapi.Schedule{
			Route: def.Route, Cron: def.Cron, Mode: def.Mode.String(), TimeZone: def.when.Zone().String(),
			Misses: def.misses, NextAt: def.nextAt(present, served[def.tick()]).Format(domain.MilliTime),
		}
		if t := def.target; t != nil {
			item.Mode, item.Queue, item.Missed = "queue", t.queue.Text(), t.missed.String()
			item.Group, item.Unique = t.options.Group, t.options.Unique
		}
		if def.last != 0 {
			item.LastAt = def.last.start().Format(domain.MilliTime)
		}
		return yield(item)
	}
	table := func(f *family) domain.Ordered[*definition] {
		present = f.look()
		served[f.minutes.tick], served[f.seconds.tick] = f.minutes.served, f.seconds.served
		return f.definitions
	}
	return domain.ListTable(ctx, d.Durable, number, describe, table, func(def *definition) (definition, bool) {
		copied := *def
		if def.hasQueue() {
			t := *def.target
			copied.target = &t
		}
		return copied, sel.Matches(def.route)
	})
}
