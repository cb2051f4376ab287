package queue

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/subscription"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
)

// Holdings is part of domain.Inspected.
func (d *Domain) Holdings(s peer.Session, h *domain.Holdings) {
	d.Look(s.Family(), func(f *family) {
		if c := f.clients[s.Number()]; c != nil {
			h.Messages, h.Receives = uint64(c.reserved.Len()), uint64(len(c.parked))
			c.reserved.Scan(func(id uint64, m *message) bool {
				return h.Add(adminapi.HoldingKindMessage, m.queue.route.Text(), strconv.FormatUint(id, 10))
			})
			for _, r := range c.parked {
				h.Add(adminapi.HoldingKindReceive, r.filed.Selector.Text(), "")
			}
		}
		f.ListSubscriptions(s, h)
	})
}

// Usage is part of domain.Inspected.
func (d *Domain) Usage(number uint32, use domain.Use) {
	// A send that would exceed a byte limit is rejected, so the limit counts as used up once not even an empty message fits.
	useBytes := func(name string, used, limit int64) {
		if used+bounds.QueueMessageOverhead > limit {
			used = max(used, limit)
		}
		use(name, used, limit)
	}
	d.Look(number, func(f *family) {
		use("queues_per_family_max", int64(f.queues.Len()), d.Limits.QueuesPerFamilyMax)
		useBytes("queue_index_bytes_max", f.indexBytes, d.Limits.QueueIndexBytesMax)
		use("queue_keys_max", f.ordinaryKeys(), d.Limits.QueueKeysMax)
		use("queue_long_keys_max", f.long.count, d.Limits.QueueLongKeysMax)
		use("queue_records_max", f.records.count, d.Limits.QueueRecordsMax)
		f.Registrations.Usage(use)
	})
	var depth, bytes int64
	d.visitQueues(number, func(q *queue) int {
		depth, bytes = max(depth, q.depth()), max(bytes, q.bytes)
		return 0
	})
	use("queue_depth_max", depth, d.Limits.QueueDepthMax)
	useBytes("queue_bytes_max", bytes, d.Limits.QueueBytesMax)
}

// visitQueues calls visit for the queues of a family, and releases the lock between slices of them.
func (d *Domain) visitQueues(number uint32, visit func(*queue) (receivers int)) {
	for from, more := "", true; more; {
		more = false
		d.Look(number, func(f *family) { from, more = f.queueSlice(from, visit) })
	}
}

// queueSlice visits one slice of the queues from a path on, and returns where the next begins. visit returns how many receivers
// it has walked. They count against the slice like queues, because a wildcard receiver is walked again for every queue.
func (f *family) queueSlice(from string, visit func(*queue) (receivers int)) (next string, more bool) {
	room := bounds.StorageSliceMax
	f.queues.Ascend(from, func(path string, q *queue) bool {
		next, more = path, room <= 0
		if !more {
			room -= 1 + visit(q)
		}
		return !more
	})
	return next, more
}

// holders are the sessions with a reservation, by queue. They are found on request, so that reserving costs nothing more.
type holders map[*queue][]*client

func (d *Domain) holders(number uint32) holders {
	var clients []*client
	d.Look(number, func(f *family) { clients = slices.Collect(maps.Values(f.clients)) })
	found := holders{}
	for _, c := range clients {
		d.Look(number, func(*family) {
			c.reserved.Scan(func(_ uint64, m *message) bool {
				if known := found[m.queue]; len(known) == 0 || known[len(known)-1] != c {
					found[m.queue] = append(known, c)
				}
				return true
			})
		})
	}
	return found
}

// describeWith is describe with the number of consumers. It also returns how many holders and parked receives it has walked.
func (q *queue) describeWith(h holders) (item adminapi.Queue, receivers int) {
	receivers = len(h[q])
	consumers := map[*client]bool{}
	for _, c := range h[q] {
		consumers[c] = true
	}
	var matches subscription.Matches[*request]
	for _, line := range q.family.lines {
		domain.Match(line, &matches, q.route, 0, math.MaxUint64)
		for parked := matches.Next(); parked != nil; parked = matches.Next() {
			consumers[parked.Value.client] = true
			receivers++
		}
	}
	item = q.describe(q.family.Clock.Wall())
	item.Consumers = uint64(len(consumers))
	return item, receivers
}

// shownStates are the states as operators see them. Messages in any other state are not listed.
var shownStates = [states]string{
	ready:    adminapi.QueueMessageStateReady,
	delayed:  adminapi.QueueMessageStateDelayed,
	blocked:  adminapi.QueueMessageStateBlocked,
	dead:     adminapi.QueueMessageStateDead,
	reserved: adminapi.QueueMessageStateReserved,
	settling: adminapi.QueueMessageStateReserved,
}

// shown returns how many messages are listed in a state, or for the empty string in any.
func (c *census) shown(state string) (n uint64) {
	for s, name := range shownStates {
		if name != "" && (state == "" || name == state) {
			n += c[s]
		}
	}
	return n
}

// glimpse is a moment of a message, without what the store has of it.
type glimpse struct {
	message *message
	details *details
	item    adminapi.QueueMessage
}

// Messages lists the messages of a queue with an ID above after, with the first maxBytes of each body. An empty state lists all.
func (d *Domain) Messages(
	ctx context.Context, number uint32, r pattern.Route, state string, after uint64, maxBytes int, yield func(adminapi.QueueMessage) bool,
) error {
	complete := func(g glimpse) bool {
		c, found, err := g.message.read(g.details, false)
		g.item.Body, g.item.Headers, g.item.LastError = domain.Excerpt(c.body, maxBytes), c.adminHeaders(), c.reason
		g.item.AttachmentSize = c.files.Attachment.Size
		if err != nil {
			g.item.Corrupt, g.item.LastError = true, unreadable.String()
		}
		return !found && err == nil || yield(g.item)
	}
	var listed uint64
	return domain.Slices(ctx, d.Durable, number, complete, func(f *family) (slice []glimpse, more bool) {
		q, known := f.queues.Get(r.Path())
		if !known || after == math.MaxUint64 || q.counts.shown(state) == 0 {
			return nil, false
		}
		if state == adminapi.QueueMessageStateReserved && listed >= q.counts.shown(state) { // they lead what may be a long backlog
			return nil, false
		}
		table, seen := allOf(q), 0
		if state == adminapi.QueueMessageStateDead {
			table = deadOf(q)
		}
		table.Ascend(after+1, func(id uint64, m *message) bool {
			after = id
			if name := shownStates[m.state]; name != "" && (state == "" || name == state) {
				slice = append(slice, f.glimpse(m))
			}
			seen++
			more = seen == bounds.StorageSliceMax
			return !more
		})
		listed += uint64(len(slice))
		return slice, more
	})
}

func (f *family) glimpse(m *message) glimpse {
	item := adminapi.QueueMessage{
		ID: strconv.FormatUint(m.id, 10), State: shownStates[m.state], Attempts: m.attempts,
		SentAt: domain.FormatMs(m.sentMs(m.dueMs)), Size: m.bodySize(),
		LargeBody: m.largeBody > 0, HasAttachment: m.attached,
		Group: m.more().group, Unique: m.more().unique, Progress: f.progress[m],
	}
	if m.priority != 0 {
		item.Priority = strconv.Itoa(int(m.priority))
	}
	if m.state == delayed {
		item.ReadyAt = domain.FormatMs(m.lastDueMs())
	}
	if c := f.clients[m.session]; c != nil && item.State == adminapi.QueueMessageStateReserved {
		item.Session = fmt.Sprintf("%016x", c.session.Incarnation())
	}
	return glimpse{m, m.details, item}
}

func (c content) adminHeaders() []adminapi.MessageHeader {
	headers := make([]adminapi.MessageHeader, len(c.headers))
	for i, h := range c.headers {
		headers[i] = adminapi.MessageHeader{Name: h.Key, Value: h.Value}
	}
	return headers
}
