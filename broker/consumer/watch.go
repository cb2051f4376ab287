package consumer

import (
	"maps"
	"slices"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const textDeleted = "the consumer of the queue was deleted"

// receipt tells a deleted consumer from one that replaced data never had. The client keeps it, so
// it outlasts the broker's data.
type receipt struct {
	dataID  uint64
	firstMs uint64 // when the client got its first receipt
}

func (r receipt) reply() []byte {
	return domain.Encode(&wire.StreamWatchConsumerReply{Receipt: store.AppendNumbers(nil, r.dataID, r.firstMs)})
}

// watch is a parked WATCH_CONSUMER.
type watch struct {
	session  peer.Session
	call     peer.Call
	consumer *consumer
	reply    []byte
	until    clock.Instant
}

// WatchConsumer waits while a consumer exists, or creates it again in other data (S-96).
func (h requests) WatchConsumer(
	s peer.Session, call peer.Call, _ pattern.Selector, view wire.StreamWatchConsumerRequestView,
) {
	d, req := h.d, view.Owned()
	dataID, nowMs := d.Store.For(s.Family()).DataID(), uint64(max(0, d.Clock.Wall().UnixMilli()))
	given, wait := receipt{dataID, nowMs}, time.Duration(0)
	if len(req.Receipt) > 0 {
		if rest, ok := store.ReadNumbers(req.Receipt, &given.dataID, &given.firstMs); !ok || len(rest) > 0 {
			d.ReplyDispatchError(s, call, wire.CodeStreamInvalidSetting, "the receipt is not one that a broker has issued")
			return
		}
		wait = time.Duration(min(req.Wait, bounds.StreamConsumerWaitSecsMax)) * time.Second
	}
	create := wire.StreamCreateConsumerRequest{
		Queue: req.Queue, Selector: req.Selector, Order: req.Order, HasOrder: req.HasOrder,
		Types: req.Types, HasTypes: req.HasTypes, ExceptTypes: req.ExceptTypes, HasExceptTypes: req.HasExceptTypes,
		TypePrefix: req.TypePrefix, HasTypePrefix: req.HasTypePrefix, Window: req.Window, HasWindow: req.HasWindow,
		Start: req.Start, Since: req.Since, HasSince: req.HasSince,
	}
	how := declaration{reply: receipt{dataID, given.firstMs}.reply(), mayNotCreate: wire.CodeStreamConsumerNotFound}
	switch {
	case given.dataID == dataID:
		how.instead = func(f *family, def *definition) { f.watch(s, call, def.queue, how.reply, wait) }
	case req.Start == wire.StreamConsumerStartEnd && !req.HasSince:
		// The present end would skip the records of producers that have reconnected first.
		create.Start, create.Since, create.HasSince = wire.StreamConsumerStartFirst, min(given.firstMs, nowMs), true
	}
	d.declare(s, call, create, how)
}

// watch parks a request for the consumer of a queue, or answers it.
func (f *family) watch(s peer.Session, call peer.Call, queue pattern.Route, reply []byte, wait time.Duration) {
	switch c := f.find(queue); {
	case c == nil:
		f.replyErrorAfterChanges(s, call, wire.CodeStreamConsumerNotFound, textDeleted)
	case wait == 0:
		f.reply(s, call, reply)
	case int64(len(f.watches[s.Number()])) >= f.Limits.StreamConsumerWatchesPerSessionMax:
		f.ReplyError(s, call, wire.CodeStreamBusy, "stream_consumer_watches_per_session_max is reached")
	default:
		if f.watches == nil {
			f.watches = map[uint64][]*watch{}
		}
		w := &watch{s, s.Park(s.Hold(call)), c, reply, f.Clock.Now().Add(wait)}
		f.watches[s.Number()] = append(f.watches[s.Number()], w)
	}
}

// takeWatches removes and returns the selected watches of some sessions.
func (f *family) takeWatches(sessions []uint64, selected func(*watch) bool) (taken []*watch) {
	for _, number := range sessions {
		left := slices.DeleteFunc(f.watches[number], func(w *watch) bool {
			if !selected(w) {
				return false
			}
			taken = append(taken, w)
			return true
		})
		if len(left) == 0 {
			delete(f.watches, number)
		} else {
			f.watches[number] = left
		}
	}
	return taken
}

func (f *family) watchingSessions() []uint64 { return slices.Sorted(maps.Keys(f.watches)) }

// endWatchesOf fails the watches of a consumer whose deletion is durable.
func (f *family) endWatchesOf(c *consumer) {
	for _, w := range f.takeWatches(f.watchingSessions(), func(w *watch) bool { return w.consumer == c }) {
		f.ReplyError(w.session, w.call, wire.CodeStreamConsumerNotFound, textDeleted)
	}
}

// expireWatches answers the watches whose wait is over.
func (f *family) expireWatches(now clock.Instant) {
	for _, w := range f.takeWatches(f.watchingSessions(), func(w *watch) bool { return w.until <= now }) {
		w.session.Reply(w.call, w.reply)
	}
}

// Cancel ends a stream request that waits, and reports whether there was one (W-72).
func (h handler) Cancel(s peer.Session, call peer.Call) (cancelled bool) {
	if h.Domain.Cancel(s, call) {
		return true
	}
	h.d.With(s.Family(), func(f *family) {
		for _, w := range f.takeWatches([]uint64{s.Number()}, func(w *watch) bool { return w.call.Label == call.Label }) {
			f.ReplyError(s, w.call, wire.CodeRequestCancelled, wire.TextCancelled)
			cancelled = true
		}
	})
	return cancelled
}
