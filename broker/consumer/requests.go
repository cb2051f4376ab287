package consumer

import (
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/stream"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const (
	textNotFound = "no consumer feeds the queue"
	textStarts   = "only one of start, since and position can be given"
	textFuture   = "since is more than a minute ahead of the broker's clock, and a consumer cannot start in the future"
)

// requests are the methods of dispatch.StreamHandler that concern consumers.
type requests struct{ d *Domain }

// isFuture reports whether a start time is further ahead than clocks differ. It would mean the end,
// and so make jobs of the records that the client wants to skip.
func (d *Domain) isFuture(sinceMs uint64) bool {
	return sinceMs > uint64(max(0, d.Clock.Wall().Add(time.Minute).UnixMilli()))
}

// authorizedQueue returns the queue of a request. False: the request is rejected.
func (d *Domain) authorizedQueue(
	s peer.Session, call peer.Call, text []byte, level wire.AccessLevel, beyondBound error,
) (pattern.Route, bool) {
	r, err := parseQueue(string(text))
	switch {
	case beyondBound != nil:
		d.ReplyDispatchLimitError(s, call, beyondBound)
	case err != nil:
		d.ReplyDispatchError(s, call, wire.CodeStreamInvalidSetting, err.Error())
	case !s.AuthorizeRoute(level, r):
		d.ReplyDispatchError(s, call, wire.CodeStreamUnauthorized, wire.TextPermissionDenied)
	default:
		return r, true
	}
	return r, false
}

// authorizedDefinition is authorizedQueue for a whole definition, and returns nil for a rejection.
func (d *Domain) authorizedDefinition(
	s peer.Session, call peer.Call, req wire.StreamUpdateConsumerRequest, level wire.AccessLevel,
) *definition {
	queue, ok := d.authorizedQueue(s, call, []byte(req.Queue), level, nil)
	if !ok {
		return nil
	}
	def, err := define(queue, req)
	if err != nil {
		d.ReplyDispatchError(s, call, wire.CodeStreamInvalidSetting, err.Error())
	}
	return def
}

// CreateConsumer stores a consumer, unless it exists (S-90). Every replica sends this when it
// starts, so finding the consumer needs neither Send nor room on the disk.
func (h requests) CreateConsumer(
	s peer.Session, call peer.Call, _ pattern.Selector, view wire.StreamCreateConsumerRequestView,
) {
	h.d.declare(s, call, view.Owned(), declaration{reply: domain.Success, mayNotCreate: wire.CodeStreamUnauthorized})
}

// declaration is what tells CREATE_CONSUMER and WATCH_CONSUMER apart.
type declaration struct {
	reply        []byte
	mayNotCreate wire.Code // for a session without Send, if the consumer is missing
	// instead, unless it is nil, answers a valid request under the lock, and nothing is created.
	instead func(*family, *definition)
}

// declare checks a definition, and stores its consumer unless that exists.
func (d *Domain) declare(s peer.Session, call peer.Call, req wire.StreamCreateConsumerRequest, how declaration) {
	def := d.authorizedDefinition(s, call, wire.StreamUpdateConsumerRequest{
		Queue: req.Queue, Selector: req.Selector, Order: req.Order, HasOrder: req.HasOrder,
		Types: req.Types, HasTypes: req.HasTypes, ExceptTypes: req.ExceptTypes, HasExceptTypes: req.HasExceptTypes,
		TypePrefix: req.TypePrefix, HasTypePrefix: req.HasTypePrefix, Window: req.Window, HasWindow: req.HasWindow,
	}, wire.AccessConsume)
	if def == nil {
		return
	}
	atEnd := req.Start == wire.StreamConsumerStartEnd
	if atEnd && req.HasSince {
		d.ReplyDispatchError(s, call, wire.CodeStreamInvalidSetting, textStarts)
		return
	}
	d.Execute(s, call, store.Reading, int(def.charge), func(f *family, _ clock.Instant) {
		switch {
		case how.instead != nil:
			how.instead(f, def)
		case f.answerExisting(s, call, def, how.reply):
		case !s.AuthorizeRoute(wire.AccessSend, def.queue):
			f.ReplyError(s, call, how.mayNotCreate,
				wire.TextPermissionDenied+": the consumer does not exist, and creating it needs send access to the queue")
		case d.isFuture(req.Since):
			f.ReplyError(s, call, wire.CodeStreamInvalidSetting, textFuture)
		default:
			f.Then(func() { f.create(s, call, def, req.Since, !atEnd, how.reply) })
		}
	})
}

// answerExisting answers a CREATE_CONSUMER whose queue has a consumer, and reports whether it has.
func (f *family) answerExisting(s peer.Session, call peer.Call, def *definition, reply []byte) bool {
	c := f.find(def.queue)
	if c == nil {
		return false
	}
	if what := c.conflict(def); what != "" {
		f.replyErrorAfterChanges(s, call, wire.CodeStreamConsumerConflict,
			"the queue has a consumer with another "+what+"; update or delete it, or use another queue")
	} else if len(def.typesNotIn(c.definition)) > 0 {
		f.widen(s, call, c, def, reply)
	} else {
		f.reply(s, call, reply)
	}
	return true
}

// create finds where a new consumer starts, and stores it. It runs without the lock.
func (f *family) create(s peer.Session, call peer.Call, def *definition, sinceMs uint64, hasSince bool, reply []byte) {
	if reason := f.Store.Refusal(store.Adding); reason != "" {
		f.ReplyError(s, call, wire.CodeStreamBusy, reason)
		return
	}
	f.domain.streams.Position(s, call, def.selector, sinceMs, hasSince, func(call peer.Call, position uint64) {
		f.Do(func() {
			if f.answerExisting(s, call, def, reply) || !f.admit(s, call, 1, def.charge) {
				return
			}
			peer.Audit(s, call, def.queue.Text(), "selector", def.selector.Text())
			c := f.add(def)
			c.progress.Next = position
			f.saveDefinition(s, call, c, reply)
		})
	})
}

// admit rejects a request that would take the family beyond a limit, and reports whether it fits.
func (f *family) admit(s peer.Session, call peer.Call, consumers, bytes int64) bool {
	var limit string
	switch {
	case consumers > 0 && int64(f.consumers.Len())+consumers > f.Limits.StreamConsumersPerFamilyMax:
		limit = "stream_consumers_per_family_max"
	case bytes > 0 && f.bytes+bytes > f.Limits.StreamConsumerFamilyBytesMax:
		limit = "stream_consumer_family_bytes_max"
	default:
		return true
	}
	f.ReplyError(s, call, wire.CodeStreamInvalidSetting, limit+" is reached; delete a consumer, or raise the limit")
	return false
}

func (f *family) saveDefinition(s peer.Session, call peer.Call, c *consumer, reply []byte) {
	var batch store.Batch
	batch.Set(definitionKey(f.Number, c.queue.Path()), c.encode())
	f.saveProgress(&batch, c)
	f.change(s, call, batch, reply)
}

// UpdateConsumer replaces a definition and keeps the position (S-91). A full store takes it too,
// because a smaller window or a filter is a way out of that state.
func (h requests) UpdateConsumer(
	s peer.Session, call peer.Call, _ pattern.Selector, view wire.StreamUpdateConsumerRequestView,
) {
	def := h.d.authorizedDefinition(s, call, view.Owned(), wire.AccessWrite)
	if def == nil {
		return
	}
	h.d.Execute(s, call, store.Removing, int(def.charge), func(f *family, _ clock.Instant) {
		switch c := f.find(def.queue); {
		case c == nil:
			f.replyErrorAfterChanges(s, call, wire.CodeStreamConsumerNotFound, textNotFound)
		case !stream.SameScope(c.selector, def.selector):
			f.ReplyError(s, call, wire.CodeStreamInvalidSetting, "the selector counts offsets in another stream, area or "+
				"realm, where the position means nothing; delete the consumer and create it again, "+
				"with a start time (since) so that it does not repeat every record")
		case f.admit(s, call, 0, def.charge-c.charge):
			f.redefine(c, def)
			f.saveDefinition(s, call, c, domain.Success)
		}
	})
}

// SeekConsumer moves the position (S-91).
func (h requests) SeekConsumer(
	s peer.Session, call peer.Call, req wire.StreamSeekConsumerRequestView, beyondBound error,
) {
	r, ok := h.d.authorizedQueue(s, call, req.Queue, wire.AccessWrite, beyondBound)
	if !ok {
		return
	}
	atEnd := req.Start == wire.StreamConsumerStartEnd
	if atEnd && (req.HasSince || req.HasPosition) || req.HasSince && req.HasPosition {
		h.d.ReplyDispatchError(s, call, wire.CodeStreamInvalidSetting, textStarts)
		return
	}
	if h.d.isFuture(req.Since) {
		h.d.ReplyDispatchError(s, call, wire.CodeStreamInvalidSetting, textFuture)
		return
	}
	h.d.Execute(s, call, store.Removing, len(req.Queue), func(f *family, _ clock.Instant) {
		c := f.find(r)
		if c == nil {
			f.replyErrorAfterChanges(s, call, wire.CodeStreamConsumerNotFound, textNotFound)
			return
		}
		def := c.definition
		if !s.Authorize(wire.AccessRead, def.selector) {
			f.ReplyError(s, call, wire.CodeStreamUnauthorized, wire.TextPermissionDenied)
			return
		}
		found := func(call peer.Call, position uint64) {
			if req.HasPosition {
				position = min(req.Position, position)
			}
			f.Do(func() { f.seek(s, call, def, position, req.HasSince || req.HasPosition) })
		}
		f.Then(func() { h.d.streams.Position(s, call, def.selector, req.Since, !atEnd && !req.HasPosition, found) })
	})
}

// seek moves a consumer, unless its definition was replaced while the position was looked up.
// Passed records stand for jobs, which a seek leaves alone, except that the first record repeats
// them all and the end skips them all.
func (f *family) seek(s peer.Session, call peer.Call, def *definition, position uint64, keepsPassed bool) {
	c := f.find(def.queue)
	if c == nil || c.definition != def {
		f.ReplyError(s, call, wire.CodeStreamBusy, "the consumer was changed during the request")
		return
	}
	f.Log.Info("a stream consumer was moved", "family", f.Number, "queue", c.Queue, "from", c.progress.Next, "to", position)
	c.progress.Next = position
	if keepsPassed {
		c.passed.skipCorrupt()
	} else {
		c.passed.clear()
	}
	f.restart(c)
	var batch store.Batch
	f.saveProgress(&batch, c)
	f.change(s, call, batch, domain.Encode(&wire.StreamSeekConsumerReply{Position: position}))
}

// DeleteConsumer removes a consumer, and leaves its jobs (S-91).
func (h requests) DeleteConsumer(
	s peer.Session, call peer.Call, req wire.StreamDeleteConsumerRequestView, beyondBound error,
) {
	r, ok := h.d.authorizedQueue(s, call, req.Queue, wire.AccessWrite, beyondBound)
	if !ok {
		return
	}
	h.d.Execute(s, call, store.Removing, len(req.Queue), func(f *family, _ clock.Instant) {
		c := f.find(r)
		reply := domain.Encode(&wire.StreamDeleteConsumerReply{Deleted: c != nil})
		if c == nil {
			f.reply(s, call, reply)
			return
		}
		f.Log.Info("a stream consumer was deleted", "family", f.Number, "queue", c.Queue, "position", c.progress.Next)
		f.remove(c)
		var batch store.Batch
		batch.Delete(definitionKey(f.Number, r.Path()))
		batch.Delete(positionKey(f.Number, r.Path()))
		c.passed.clear()
		c.passed.save(&batch, f.Number, r.Path())
		f.changeThen(s, call, batch, reply, func() { f.endWatchesOf(c) })
	})
}

// ConsumerInfo replies with the definition and the lag (S-94).
func (h requests) ConsumerInfo(
	s peer.Session, call peer.Call, req wire.StreamConsumerInfoRequestView, beyondBound error,
) {
	r, ok := h.d.authorizedQueue(s, call, req.Queue, wire.AccessRead, beyondBound)
	if !ok {
		return
	}
	h.d.Execute(s, call, store.Reading, len(req.Queue), func(f *family, _ clock.Instant) {
		if c := f.find(r); c == nil {
			f.replyErrorAfterChanges(s, call, wire.CodeStreamConsumerNotFound, textNotFound)
		} else {
			info := f.info(c)
			if len(c.passed.byPath) > 0 && s.Wants(wire.CapConsumerWatch) {
				info.HasPassedStreams, info.HasPassedOffsets, info.HasFurthestPassed = true, true, true
			}
			f.reply(s, call, domain.Encode(&info))
		}
	})
}

func (f *family) info(c *consumer) wire.StreamConsumerInfoReply {
	position, unread := c.feed.Unread(c.progress.Next)
	unfinished := uint64(f.domain.queues.Unfinished(f.Number, c.queue).Jobs)
	passed := c.passed.summary()
	unread += passed.unread
	info := wire.StreamConsumerInfoReply{
		Selector: c.Selector, Order: c.Order, Types: c.Types, ExceptTypes: c.ExceptTypes, TypePrefix: c.TypePrefix,
		Window: c.Window, State: c.shownStop().state, Position: position, Unread: unread, Unfinished: unfinished,
		Lag: unread + unfinished, Removed: c.progress.Removed,
		PassedStreams: uint32(len(c.passed.byPath)), PassedOffsets: passed.unread,
	}
	if passed.furthest != nil {
		info.FurthestPassed = passed.furthest.route.Text()
	}
	return info
}

// change submits the rows of a request, and replies once they are durable.
func (f *family) change(s peer.Session, call peer.Call, batch store.Batch, reply []byte) {
	f.changeThen(s, call, batch, reply, func() {})
}

// changeThen is change, and also calls durable then, under the lock.
func (f *family) changeThen(s peer.Session, call peer.Call, batch store.Batch, reply []byte, durable func()) {
	request := f.Hold(s, call)
	f.changing++
	f.Submit(batch, 0, func() {
		f.changing--
		request.Reply(reply)
		durable()
	})
}

// reply answers a request that changes nothing, once the changes that it has seen are durable (ST-04).
func (f *family) reply(s peer.Session, call peer.Call, value []byte) {
	f.afterChanges(s, call, func(call peer.Call) { s.Reply(call, value) })
}

// replyErrorAfterChanges is reply with an error.
func (f *family) replyErrorAfterChanges(s peer.Session, call peer.Call, code wire.Code, text string) {
	f.afterChanges(s, call, func(call peer.Call) { f.ReplyError(s, call, code, text) })
}

func (f *family) afterChanges(s peer.Session, call peer.Call, answer func(peer.Call)) {
	if f.changing == 0 {
		answer(call)
	} else {
		f.AfterFlush(s, call, answer)
	}
}
