package queue

import (
	"math"
	"slices"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/subscription"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
)

// The ready messages of a lane are stranded if their queue has consumers, and all of them pass the
// lane (T-28). A busy consumer has no request in the broker, so a session's interests are
// remembered.

const (
	// strandedCheck is the time between two checks. A lane is stranded once two in a row have found
	// it so, which hides the moments in which workers restart.
	strandedCheck = 5 * time.Second
	// interestLasts is how long a session that holds no message counts as a consumer. It outlasts
	// the longest wait, and a pause between two polls.
	interestLasts = 2 * bounds.QueueWaitSecsMax * time.Second
	// strandedLogged is how many lanes of a family one check logs. The others follow with the next
	// checks.
	strandedLogged = 10
)

// interest is a selector with which a session has asked for messages.
type interest struct {
	filed  subscription.Registration[*interest]
	client *client
	takes  domain.Payload
	seen   clock.Instant
}

type interestKey struct {
	selector string
	takes    domain.Payload
}

// charge counts the selector, and the entries that hold it.
func (k interestKey) charge() int { return len(k.selector) + 256 }

// noteInterest remembers that a session consumes what its request selects.
func (f *family) noteInterest(r *request) {
	c, key := r.client, interestKey{r.filed.Selector.Text(), r.takes}
	x := c.interests[key]
	if x == nil {
		c.interestBytes += key.charge()
		for c.interestBytes > bounds.QueueInterestBytesMax {
			f.forgetInterest(c.oldestInterest())
		}
		f.stranded.sequence++
		x = &interest{client: c, takes: r.takes}
		x.filed = subscription.Registration[*interest]{ID: f.stranded.sequence, Selector: r.filed.Selector, Value: x}
		c.interests[key] = x
		f.stranded.interests[r.takes].Add(&x.filed)
	}
	x.seen = f.Clock.Now()
	f.watchLanes()
}

func (c *client) oldestInterest() (oldest *interest) {
	for _, x := range c.interests {
		if oldest == nil || x.seen < oldest.seen || x.seen == oldest.seen && x.filed.ID < oldest.filed.ID {
			oldest = x
		}
	}
	return oldest
}

func (f *family) forgetInterest(x *interest) {
	key := interestKey{x.filed.Selector.Text(), x.takes}
	delete(x.client.interests, key)
	x.client.interestBytes -= key.charge()
	f.stranded.interests[x.takes].Remove(&x.filed)
}

// active reports whether the session has asked recently, or works on a message of the selector.
func (x *interest) active(now clock.Instant) bool {
	if now.Sub(x.seen) < interestLasts {
		return true
	}
	active := false
	x.client.reserved.Scan(func(_ uint64, m *message) bool {
		active = x.filed.Selector.Matches(m.queue.route)
		return !active
	})
	if active {
		x.seen = now
	}
	return active
}

// strandedWatch checks the lanes of a family while it has ready messages with files.
type strandedWatch struct {
	deadline
	interests [domain.Payloads]*subscription.Index[*interest] // by what they take
	sequence  uint64
	from      string // the path at which the check continues
	logged    int    // in this check
}

// stranding is how far a lane is known to be stranded.
type stranding uint8

const (
	served stranding = iota
	passed           // in the last check
	stranded
	strandedAndLogged
)

// watchLanes schedules a check, unless none is needed or one is due.
func (f *family) watchLanes() {
	if w := &f.stranded; f.hasReadyFiles() && !w.links.Filed() {
		w.at = f.Clock.Now().Add(strandedCheck)
		f.wheel.Add(w)
	}
}

func (f *family) hasReadyFiles() bool {
	return f.readyWith[domain.LargeBody]+f.readyWith[domain.Attachment] > 0
}

// expire checks one slice of the queues.
func (w *strandedWatch) expire(f *family) {
	var more bool
	w.from, more = f.queueSlice(w.from, w.check)
	if more {
		w.at = f.Clock.Now().Add(time.Millisecond) // others get the lock meanwhile
		f.wheel.Add(w)
		return
	}
	w.from, w.logged = "", 0
	f.watchLanes()
}

// check updates the lanes of a queue, and returns how many interests it has walked.
func (w *strandedWatch) check(q *queue) (walked int) {
	if q.withFiles == [domain.Payloads - 1]*lane{} {
		return 0
	}
	takes, consumed, walked := w.greatestConsumer(q.route, q.family.Clock.Now())
	for p := domain.LargeBody; p < domain.Payloads; p++ {
		l := q.lane(p)
		switch {
		case l == nil:
			continue
		case takes >= p, !consumed && l.stranding == passed:
			l.stranding = served
		case consumed && l.stranding < stranded:
			l.stranding++
		}
		if l.stranding == stranded && w.logged < strandedLogged {
			w.logged++
			l.stranding = strandedAndLogged
			q.logStranded(p)
		}
	}
	return walked
}

// greatestConsumer returns the greatest payload that a consumer of a route takes, and whether it
// has a consumer.
func (w *strandedWatch) greatestConsumer(r pattern.Route, now clock.Instant) (takes domain.Payload, found bool, walked int) {
	var matches subscription.Matches[*interest]
	for _, index := range slices.Backward(w.interests[:]) {
		domain.Match(index, &matches, r, 0, math.MaxUint64)
		for x := matches.Next(); x != nil; x = matches.Next() {
			walked++
			if x.Value.active(now) {
				return x.Value.takes, true, walked
			}
		}
	}
	return domain.Inline, false, walked
}

func (q *queue) logStranded(p domain.Payload) {
	f, count := q.family, q.lane(p).Len()
	f.Then(func() {
		f.Log.Warn("no connected consumer can take these jobs", "family", f.Number, "route", q.route.Text(), "count", count,
			"payload", payloadLabels[p], "remedy", StrandedRemedy(p))
	})
}

// payloadLabels name the kinds of files in the log and in metrics.
var payloadLabels = [domain.Payloads]string{domain.LargeBody: "large_body", domain.Attachment: "attachment"}

// StrandedRemedy says what an operator must do about stranded messages with a payload.
func StrandedRemedy(p domain.Payload) string {
	if p == domain.Attachment {
		return "start a consumer that asks for attachments"
	}
	return "start a consumer whose SDK can fetch large bodies"
}

// Stranded describes the stranded messages of one family.
type Stranded struct {
	Family  uint32
	Queues  int
	Route   string // of the queue with the longest stranded lane
	Payload domain.Payload
	Jobs    int // in that lane
}

// StrandedQueues returns an entry for each family with messages that no connected consumer can
// take, in ascending order.
func (d *Domain) StrandedQueues() (all []Stranded) {
	var numbers []uint32
	for number, b := range d.All {
		if b.Family.hasReadyFiles() {
			numbers = append(numbers, number)
		}
	}
	for _, number := range numbers {
		found := Stranded{Family: number}
		d.visitQueues(number, func(q *queue) int {
			found.add(q)
			return 0
		})
		if found.Queues > 0 {
			all = append(all, found)
		}
	}
	return all
}

// add counts a queue if it has a stranded lane.
func (s *Stranded) add(q *queue) {
	lanes := 0
	for p := domain.LargeBody; p < domain.Payloads; p++ {
		l := q.lane(p)
		if l == nil || l.stranding < stranded {
			continue
		}
		lanes++
		if l.Len() > s.Jobs {
			s.Route, s.Payload, s.Jobs = q.route.Text(), p, l.Len()
		}
	}
	s.Queues += min(lanes, 1)
}
