package queue

import (
	"container/list"
	"crypto/sha256"
	"encoding/binary"
	"math"

	"github.com/tidwall/btree"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/subscription"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// family has the queues of one family. It belongs to the lock of its mailbox.
type family struct {
	domain.Base
	backlog
	domain   *Domain
	clients  map[uint64]*client                             // by number of the session
	lines    [domain.Payloads]*subscription.Index[*request] // parked requests by what they take, but for those that are skipped
	parked   uint64                                         // with those
	moves    uint64                                         // of messages, by which the work of a turn is bounded
	parkedOn map[string]int64                               // requests without a wildcard, by path
	aroused  []*queue                                       // in which messages have become ready in this step
	busy     domain.Queue[*client]                          // with work that is left to a later step
	secret   [sha256.Size]byte                              // from which tokens are drawn
	keeping  map[*message]int                               // KEEP requests whose write is not durable yet
	deadLog  deadLog
	stranded strandedWatch

	unconfirmed map[*message]unconfirmedRetries
	failing     uint64 // queues

	waiters     map[*message]*list.List // parked WAIT requests
	progress    map[*message]string     // of reservations
	sweeper     sweeper
	configuring int  // changes of policies that are not durable yet
	draining    bool // see DrainFamily
}

// backlog is the part of a family that follows from the stored rows. A Mirror hands it over whole.
type backlog struct {
	queues     *domain.Table[*queue]
	groups     map[pattern.Mask]*group
	counts     census
	readyWith  [domain.Payloads]uint64 // ready messages with files
	wheel      domain.Wheel[timed]
	sequence   uint64 // orders parked requests, and queues in their groups
	indexBytes int64
	keys       map[keyName]*key
	long       longKeys                       // among those
	duplicates map[*key][]wire.QueueDuplicate // of the few keys that have any
	kept       uint64                         // reservations
	paused     int64                          // queues
	turns      uint64                         // jobs that were unblocked
	records    recordIndex
}

func newBacklog() backlog {
	return backlog{
		queues: domain.NewTable[*queue](), groups: map[pattern.Mask]*group{}, keys: map[keyName]*key{},
		duplicates: map[*key][]wire.QueueDuplicate{},
		records:    recordIndex{earliestMs: math.MaxUint64, byPath: map[string]*queueRecords{}},
	}
}

// newFamily is called for one family at a time.
func (d *Domain) newFamily() *family {
	d.seed = sha256.Sum256(d.seed[:])
	f := &family{
		domain: d, backlog: newBacklog(), clients: map[uint64]*client{},
		parkedOn: map[string]int64{}, secret: sha256.Sum256(append(d.seed[:], 0)),
		keeping: map[*message]int{}, unconfirmed: map[*message]unconfirmedRetries{},
		waiters: map[*message]*list.List{}, progress: map[*message]string{},
	}
	for p := range f.lines {
		f.lines[p] = subscription.New[*request]()
		f.stranded.interests[p] = subscription.New[*interest]()
	}
	return f
}

// token returns one that nobody can guess from others.
func (f *family) token() uint64 {
	f.secret = sha256.Sum256(f.secret[:])
	return binary.BigEndian.Uint64(f.secret[:])
}

// timed is anything with a deadline in the wheel of a family.
type timed interface {
	Due() clock.Instant
	Links() *domain.WheelLinks[timed]
	expire(f *family)
}

// deadline is embedded in what is timed.
type deadline struct {
	links domain.WheelLinks[timed]
	at    clock.Instant
}

func (d *deadline) Due() clock.Instant               { return d.at }
func (d *deadline) Links() *domain.WheelLinks[timed] { return &d.links }

// messages are in the order of their ids, which is that of ENQUEUE.
type messages = btree.Map[uint64, *message]

// census counts messages by state.
type census [states]uint64

func (c *census) inflight() uint64 { return c[reserved] + c[settling] + c[completing] }

// changing reports whether the queue has messages whose write is not done.
func (q *queue) changing() bool { return q.counts[storing]+q.counts[settling]+q.counts[completing] > 0 }

type queue struct {
	deadline
	family         *family
	route          pattern.Route
	messages, dead messages
	ready          lane                       // of the messages without files
	withFiles      [domain.Payloads - 1]*lane // by payload, from domain.LargeBody on
	counts         census
	bytes          int64
	deadBytes      int64      // among those
	sent, removed  uint64     // messages so far, for rates
	failures       uint64     // attempts that have failed since the last completion
	attempted      uint64     // messages that have used an attempt
	gate           *gate      // nil while nothing can close it
	lines          *lineTable // nil until a job has a group or a unique key
	review         *review    // nil unless a changed policy is being applied
	roomWatch      *roomWatch // nil unless a stream consumer waits for room
	aroused        bool
}

// queueCharge counts the route of a queue, and each segment again for the groups that have it as a literal.
func queueCharge(r pattern.Route) int64 { return bounds.QueueOverhead + 4*int64(len(r.Text())) }

func (f *family) create(r pattern.Route) *queue {
	q := &queue{family: f, route: r}
	f.queues.Set(r.Path(), q)
	f.indexBytes += queueCharge(r)
	q.enrol()
	return q
}

// queueAt returns the queue of a stored path, which it creates if needed, or false if the path is
// invalid.
func (f *family) queueAt(path string) (*queue, bool) {
	if q, known := f.queues.Get(path); known {
		return q, true
	}
	r, valid := domain.RouteOf(&route.Queue, path)
	if !valid {
		return nil, false
	}
	return f.create(r), true
}

// used begins the idle time of a queue anew.
func (f *family) used(q *queue) {
	if q.messages.Len() > 0 || q.gate != nil {
		return
	}
	if q.at = f.Clock.Now().Add(seconds(uint64(f.Limits.QueueIdleSecs))); !q.links.Filed() {
		f.wheel.Add(q)
	}
}

// expire is Q-23.
func (q *queue) expire(f *family) {
	if q.messages.Len() == 0 && q.gate == nil && f.parkedOn[q.route.Path()] == 0 {
		f.queues.Delete(q.route.Path())
		f.indexBytes -= queueCharge(q.route)
		q.withdraw()
	}
}

// arouse notes that a message of the queue has become ready.
func (f *family) arouse(q *queue) {
	if !q.aroused {
		q.aroused, f.aroused = true, append(f.aroused, q)
	}
}

// announce ends a step: parked requests are served, and what they leave is notified.
func (f *family) announce() {
	for i := 0; i < len(f.aroused); i++ { // serving may arouse a queue again
		q := f.aroused[i]
		q.aroused = false
		if f.serveParked(q); q.counts[ready] > 0 && q.open() {
			f.Notify(q.route, func() domain.Message {
				return &wire.QueueNotify{
					ConcreteRoute: q.route.Text(), Ready: q.counts[ready],
					Delayed: q.counts[delayed] + q.counts[blocked], Inflight: q.counts.inflight(),
				}
			})
		}
	}
	if len(f.aroused) > 0 {
		f.watchLanes()
	}
	clear(f.aroused)
	f.aroused = f.aroused[:0]
}

// forgetAroused ends a step of loading, which nobody waits for.
func (f *family) forgetAroused() {
	for _, q := range f.aroused {
		q.aroused = false
	}
	f.aroused = nil
}

// Due is part of domain.Family.
func (f *family) Due() clock.Instant {
	if f.busy.Len() > 0 || len(f.aroused) > 0 {
		return 0
	}
	return min(f.Base.Due(), f.wheel.Next())
}

// Serve is part of domain.DurableFamily. Every operation begins with it. While the family is paused nothing expires, so that
// deadlines cannot pile up more events than commands can.
func (f *family) Serve(now clock.Instant) {
	if f.Due() > now || f.Paused() {
		return
	}
	for x := range f.wheel.Expired(now, bounds.StorageSliceMax) {
		x.expire(f)
	}
	f.announce()
	end := f.moves + bounds.StorageSliceMax
	for n := 0; n < bounds.StorageSliceMax && f.moves < end && f.busy.Len() > 0; n++ {
		f.attend(f.busy.Pop())
	}
}
