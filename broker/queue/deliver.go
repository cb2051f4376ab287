package queue

import (
	"math"
	"slices"
	"sync"
	"time"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/matching"
	"github.com/fitzwire/fitz/broker/queue/internal/outcome"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// The bytes of the replies without jobs, and those of a job beside its strings and body.
var (
	reserveFrame  = len(domain.Encode(&wire.QueueReserveReply{}))
	takeFrame     = len(domain.Encode(&wire.QueueTakeReply{}))
	messageFrame  = len(domain.Encode(&wire.QueueReservedMessage{}))
	routedFrame   = len(domain.Encode(&wire.QueueRoutedMessage{}))
	deliveryFrame = len(domain.Encode(&wire.QueueDelivery{Attempt: 1}))
)

const (
	// lengthBytes precede a string or a body on the wire.
	lengthBytes = 4
	// attemptLimitBytes is the most that a delivery's limit of attempts adds to a reply: its item in
	// the carrier, and the flags and the count in front of that.
	attemptLimitBytes = 9 + 6
	// keepFirstBytes is the same for the mark of a last attempt, whose carrier follows that one.
	keepFirstBytes = 6 + 7
)

// replyRoom returns the bytes that the reply to a request has for jobs.
func replyRoom(r *matching.Request) int {
	if r.Detailed() {
		return bounds.ReplyValueMax - takeFrame
	}
	return bounds.ReplyValueMax - reserveFrame
}

// size returns the bytes of the job in a reply. A TAKE leaves out a body that would not fit even as
// the only delivery.
func (x *reservation) size(r *matching.Request) (bytes int, withBody bool) {
	d, route, body := x.Details, len(x.Job.Queue.Route.Text()), int(x.Size)
	switch {
	case r.Detailed():
	case r.Routed():
		return routedFrame + route + body, true
	default:
		return messageFrame + body, true
	}
	bytes = deliveryFrame + optionalBytes(int(d.HeaderBytes)) + optionalBytes(d.LastErrorBytes())
	if r.Routed() {
		bytes += lengthBytes + route
	}
	if d.Payload() != domain.Inline {
		bytes += domain.ListedBytes
	}
	if x.attemptLimit > 0 {
		bytes += attemptLimitBytes
	}
	if x.keepFirst {
		bytes += keepFirstBytes
	}
	if r.ShowsNames {
		bytes += namesBytes(d)
	}
	if bytes+lengthBytes+body > replyRoom(r) {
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

// delivery is the memory of a reply, which is reused.
type delivery struct {
	detailed wire.QueueTakeReply
	routed   wire.QueueReserveRoutedReply
	plain    wire.QueueReserveReply
	value    []byte
}

var deliveries = sync.Pool{New: func() any { return new(delivery) }}

// deliver reads the jobs and answers, without the lock. It leaves out those that were removed, or have
// expired and failed again elsewhere, while the disk was slow. Corrupt jobs become dead letters, so
// that they do not block their queue. They fail the request if it gets no other, unless it settles:
// an error would stop that worker (ST-13).
func (f *family) deliver(r *matching.Request, taken []reservation, waited time.Duration) {
	d := deliveries.Get().(*delivery)
	defer deliveries.Put(d)
	var corrupt []reservation
	for _, x := range taken {
		if added, err := d.add(f, r, &x); err != nil {
			corrupt = append(corrupt, x)
		} else if !added { // nobody will report an outcome
			f.Do(func() { f.endStub(x.Job, x.token) })
		}
	}
	if len(corrupt) > 0 {
		f.endReservations(corrupt, func(j *backlog.Job) {
			if j.State() == backlog.Reserved {
				f.attempts.end(j, outcome.Event{Kind: outcome.Corrupt})
			}
		})
		if len(corrupt) == len(taken) && !r.Terms.Has(outcome.EndsWithSettle) {
			f.ReplyCorrupt(r.Worker.Session, r.Call, corrupt[0].Name()+", which became a dead letter,")
			return
		}
	}
	var reply domain.Message = &d.plain
	if r.Detailed() {
		reply, d.detailed.Waited = &d.detailed, uint64(waited.Milliseconds())
	} else if r.Routed() {
		reply = &d.routed
	}
	d.value = domain.Append(d.value[:0], reply)
	if !r.Worker.Session.Reply(r.Call, d.value) { // the jobs return
		f.endReservations(taken, func(j *backlog.Job) {
			j.RefundRate()
			f.attempts.lose(j, outcome.Released, backlog.Blameless)
		})
	}
	d.plain.Messages, d.routed.Messages = emptied(d.plain.Messages), emptied(d.routed.Messages)
	d.detailed.Deliveries = emptied(d.detailed.Deliveries)
	d.detailed.Files, d.detailed.HasFiles = d.detailed.Files[:0], false
}

// endReservations takes the lock, and calls end for the jobs whose reservations still stand.
func (f *family) endReservations(reservations []reservation, end func(*backlog.Job)) {
	f.Do(func() {
		for _, x := range reservations {
			if x.stands() {
				end(x.Job)
			}
		}
		f.announce()
	})
}

func (d *delivery) add(f *family, r *matching.Request, x *reservation) (added bool, err error) {
	if r.Detailed() {
		return d.addDetailed(f, r, x)
	}
	j := x.Job
	value, found, err := x.Body(f.State(), x.ahead)
	switch {
	case !found:
	case r.Routed():
		d.routed.Messages = append(d.routed.Messages,
			wire.QueueRoutedMessage{ConcreteRoute: j.Queue.Route.Text(), MessageID: j.ID, Token: x.token, Body: value[:x.Size]})
	default:
		d.plain.Messages = append(d.plain.Messages, wire.QueueReservedMessage{MessageID: j.ID, Token: x.token, Body: value[:x.Size]})
	}
	return found, err
}

func (d *delivery) addDetailed(f *family, r *matching.Request, x *reservation) (added bool, err error) {
	c, found, err := x.Read(f.State(), x.ahead)
	if !found || len(c.Reason) != x.Details.LastErrorBytes() {
		return false, err
	}
	item := wire.QueueDelivery{
		ConcreteRoute: x.Job.Queue.Route.Text(), HasConcreteRoute: r.Routed(), MessageID: x.Job.ID, Token: x.token,
		Attempt: min(x.Details.Attempts, math.MaxUint32-1) + 1, SentAt: uint64(x.SentMs()),
		Headers: c.Headers, HasHeaders: len(c.Headers) > 0, LastError: c.Reason, HasLastError: c.Reason != "",
		MaxAttempts: x.attemptLimit, HasMaxAttempts: x.attemptLimit > 0,
		KeepFirst: x.keepFirst, HasKeepFirst: x.keepFirst,
	}
	if names := x.Details.Extras(); r.ShowsNames {
		item.Group, item.HasGroup, item.Unique, item.HasUnique = names.Group, names.Group != "", names.Unique, names.Unique != ""
		item.Priority, item.HasPriority = int32(x.Details.Priority), x.Details.Priority != 0
	}
	if _, withBody := x.size(r); withBody {
		item.Body, item.HasBody = c.Body, true
	}
	if c.Files.Any() {
		d.detailed.Files, d.detailed.HasFiles = domain.ListFiles(d.detailed.Files, len(d.detailed.Deliveries), c.Files), true
	}
	d.detailed.Deliveries = append(d.detailed.Deliveries, item)
	return true, nil
}

// emptied keeps the memory of a slice, and none of the bodies to which it points.
func emptied[T any](s []T) []T { return slices.Delete(s, 0, len(s)) }
