package queue

import (
	"math"
	"slices"
	"sync"
	"time"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// The replies without messages, and the bytes of a message beside its strings and body.
var (
	nothing       = domain.Encode(&wire.QueueReserveReply{})
	takeFrame     = len(domain.Encode(&wire.QueueTakeReply{}))
	messageFrame  = len(domain.Encode(&wire.QueueReservedMessage{}))
	routedFrame   = len(domain.Encode(&wire.QueueRoutedMessage{}))
	deliveryFrame = len(domain.Encode(&wire.QueueDelivery{Attempt: 1}))
)

// attemptLimitBytes is the most that a delivery's limit of attempts adds to a reply: its item in
// the carrier, and the flags and the count in front of that.
const attemptLimitBytes = 9 + 6

// keepFirstBytes is the same for the mark of a last attempt, whose carrier follows that one.
const keepFirstBytes = 6 + 7

// detailed reports whether the request is a TAKE.
func (r *request) detailed() bool { return r.call.Type == wire.TypeQueueTake }

func (r *request) emptyReply(waited time.Duration) []byte {
	if r.detailed() {
		return domain.Encode(&wire.QueueTakeReply{Waited: uint64(waited.Milliseconds())})
	}
	return nothing
}

// room returns the bytes that the reply has for messages.
func (r *request) room() int {
	if r.detailed() {
		return bounds.ReplyValueMax - takeFrame
	}
	return bounds.ReplyValueMax - len(nothing)
}

// size returns the bytes of a message in the reply. A TAKE leaves out a body that would not fit even
// as the only delivery.
func (r *request) size(x reservation) (bytes int, withBody bool) {
	m, d := x.message, x.details
	route, body := len(m.queue.route.Text()), int(m.size)
	switch {
	case r.detailed():
	case r.routed():
		return routedFrame + route + body, true
	default:
		return messageFrame + body, true
	}
	bytes = deliveryFrame + optionalBytes(int(d.headerBytes)) + optionalBytes(d.lastErrorBytes())
	if r.routed() {
		bytes += lengthBytes + route
	}
	if d.payload() != domain.Inline {
		bytes += domain.ListedBytes
	}
	if x.attemptLimit > 0 {
		bytes += attemptLimitBytes
	}
	if x.keepFirst {
		bytes += keepFirstBytes
	}
	if bytes+lengthBytes+body > r.room() {
		return bytes, false
	}
	return bytes + lengthBytes + body, true
}

// optionalBytes returns the size of a string or list of n bytes that is absent if it is empty.
func optionalBytes(n int) int {
	if n == 0 {
		return 0
	}
	return lengthBytes + n
}

// reservation is a message on its way to a session.
type reservation struct {
	message      *message
	details      *details // when it was reserved
	token        uint64
	attemptLimit uint32 // 0 if there is none to report
	keepFirst    bool   // it is marked as a last attempt
	ahead        bool   // the bodies behind it are read with its own
}

// delivery is the memory of a reply, which is reused.
type delivery struct {
	detailed wire.QueueTakeReply
	routed   wire.QueueReserveRoutedReply
	plain    wire.QueueReserveReply
	value    []byte
}

var deliveries = sync.Pool{New: func() any { return new(delivery) }}

// deliver reads the messages and answers, without the lock. It leaves out those that were removed, or
// have expired and failed again elsewhere, while the disk was slow. Corrupt messages become dead
// letters, and fail the request if it gets no other, unless it is a worker's: an error would stop that (ST-13).
func (f *family) deliver(r *request, taken []reservation, waited time.Duration) {
	d := deliveries.Get().(*delivery)
	var corrupt []reservation
	for _, x := range taken {
		if added, err := d.add(r, x); err != nil {
			corrupt = append(corrupt, x)
		} else if !added { // nobody will report an outcome
			f.Do(func() { f.endStubOf(x.message, x.token) })
		}
	}
	if len(corrupt) > 0 {
		f.Do(func() { f.buryCorrupt(corrupt) })
		if len(corrupt) == len(taken) && !r.terms.has(endsWithSettle) {
			f.ReplyCorrupt(r.client.session, r.call, corrupt[0].message.name()+", which became a dead letter,")
			deliveries.Put(d)
			return
		}
	}
	var reply domain.Message = &d.plain
	if r.detailed() {
		reply, d.detailed.Waited = &d.detailed, uint64(waited.Milliseconds())
	} else if r.routed() {
		reply = &d.routed
	}
	if d.value = domain.Append(d.value[:0], reply); !r.client.session.Reply(r.call, d.value) {
		f.Do(func() { f.undo(taken) })
	}
	d.plain.Messages, d.routed.Messages = emptied(d.plain.Messages), emptied(d.routed.Messages)
	d.detailed.Deliveries = emptied(d.detailed.Deliveries)
	d.detailed.Files, d.detailed.HasFiles = d.detailed.Files[:0], false
	deliveries.Put(d)
}

func (d *delivery) add(r *request, x reservation) (added bool, err error) {
	if r.detailed() {
		return d.addDetailed(r, x)
	}
	m := x.message
	value, found, err := m.body(x.ahead)
	switch {
	case !found:
	case r.routed():
		d.routed.Messages = append(d.routed.Messages,
			wire.QueueRoutedMessage{ConcreteRoute: m.queue.route.Text(), MessageID: m.id, Token: x.token, Body: value[:m.size]})
	default:
		d.plain.Messages = append(d.plain.Messages, wire.QueueReservedMessage{MessageID: m.id, Token: x.token, Body: value[:m.size]})
	}
	return found, err
}

func (d *delivery) addDetailed(r *request, x reservation) (added bool, err error) {
	m := x.message
	c, found, err := m.read(x.details, x.ahead)
	if !found || len(c.reason) != x.details.lastErrorBytes() {
		return false, err
	}
	item := wire.QueueDelivery{
		ConcreteRoute: m.queue.route.Text(), HasConcreteRoute: r.routed(), MessageID: m.id, Token: x.token,
		Attempt: min(x.details.attempts, math.MaxUint32-1) + 1, SentAt: uint64(x.details.sentMs(m.dueMs)),
		Headers: c.headers, HasHeaders: len(c.headers) > 0, LastError: c.reason, HasLastError: c.reason != "",
		MaxAttempts: x.attemptLimit, HasMaxAttempts: x.attemptLimit > 0,
		KeepFirst: x.keepFirst, HasKeepFirst: x.keepFirst,
	}
	if _, withBody := r.size(x); withBody {
		item.Body, item.HasBody = c.body, true
	}
	if c.files.Any() {
		d.detailed.Files, d.detailed.HasFiles = domain.ListFiles(d.detailed.Files, len(d.detailed.Deliveries), c.files), true
	}
	d.detailed.Deliveries = append(d.detailed.Deliveries, item)
	return true, nil
}

// emptied keeps the memory of a slice, and none of the bodies to which it points.
func emptied[T any](s []T) []T { return slices.Delete(s, 0, len(s)) }

// buryCorrupt makes dead letters of reserved messages that cannot be read, so that they do not block
// their queue. They use no attempt, and can be retried if the disk recovers.
func (f *family) buryCorrupt(corrupt []reservation) {
	for _, x := range corrupt {
		if m := x.message; m.state == reserved && m.token == x.token {
			d := *m.details
			d.cause, d.reasonBytes = unreadable, 0
			f.decide(m, fate{to: dead, details: &d, deadOf: deadOfCorruption})
		}
	}
	f.announce()
}

// undo returns the reservations of a reply that was not taken.
func (f *family) undo(taken []reservation) {
	for _, x := range taken {
		if m := x.message; m.state.held() && m.token == x.token {
			f.lose(m, noCause, blameless)
		}
	}
	f.announce()
}
