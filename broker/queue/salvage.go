package queue

import (
	"unicode/utf8"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/route"
)

// lostAndFound is the queue whose dead letters are the bodies of messages that have lost their rows.
const lostAndFound = "lost/and/found"

// Salvage repairs the queues of a salvaged copy (ST-16).
func Salvage(r *store.Repair) {
	s := salvage{Repair: r, kept: map[familyID]keptJob{}}
	r.Each(store.QueueMessages, s.message)
	r.Each(store.QueueBodies, s.body)
	r.Each(store.QueueRecordExpiries, func(k store.Key, _ []byte) { r.Delete(store.QueueRecordExpiries, k) })
	r.Each(store.QueueRecords, s.record)
	r.Each(store.QueuePolicies, func(k store.Key, value []byte) {
		if _, ok := decodePolicy(k, value); !ok {
			r.Discard(store.QueuePolicies, k)
		}
	})
	r.Each(store.QueueReasons, func(k store.Key, _ []byte) {
		if id, _ := k.Number(); !s.kept[familyID{k.Family, id}].hasReason {
			r.Delete(store.QueueReasons, k)
		}
	})
	r.Each(store.QueueKeys, func(k store.Key, value []byte) {
		_, valid := domain.RouteOf(&route.Queue, k.Name)
		if _, sent, _, ok := decodeKey(k, value); ok && valid {
			s.highestID = max(s.highestID, sent.firstID)
		} else {
			r.Discard(store.QueueKeys, k)
		}
	})
	r.Each(store.QueueIDs, func(k store.Key, value []byte) {
		var limit uint64
		store.ReadNumbers(value, &limit)
		s.highestID = max(s.highestID, limit)
		r.Delete(store.QueueIDs, k)
	})
	if s.highestID > 0 {
		r.Set(store.QueueIDs.Key(1, "", nil), store.AppendNumbers(nil, s.highestID))
	}
}

type salvage struct {
	*store.Repair
	kept      map[familyID]keptJob
	highestID uint64
}

// keptJob is a message or record that stays. The zero value is none.
type keptJob struct{ present, hasReason bool }

// detachedQueue returns as much of a queue as the keys of its messages need.
func detachedQueue(number uint32, r pattern.Route) *queue {
	return &queue{route: r, family: &family{Base: domain.Base{Number: number}}}
}

// message keeps a message if it has its body and its files.
func (s *salvage) message(k store.Key, value []byte) {
	m, ok := decode(k, value)
	r, valid := domain.RouteOf(&route.Queue, k.Name)
	if !ok || !valid || s.kept[familyID{k.Family, m.id}].present {
		s.Discard(store.QueueMessages, k)
		return
	}
	m.queue, s.highestID = detachedQueue(k.Family, r), max(s.highestID, m.id, m.position)
	if m.state == stub {
		return
	}
	var batch store.Batch
	body, found := s.Get(m.bodyKey())
	found = found && m.matches(domain.SalvagedFiles(s.Repair, m.bodyKey()))
	if _, headers, whole := splitBody(body, m.size, m.headerBytes); !found || !whole || checkHeaders(headers) != nil {
		s.Lost(k.Family, "%q message %d", r.Text(), m.id)
		m.erase(&batch, false)
		s.Change(batch...)
		return
	}
	d := *m.details
	if reason, _ := s.Get(m.reasonKey()); d.reasonBytes > 0 && (len(reason) != int(d.reasonBytes) || !utf8.Valid(reason)) {
		s.Lost(k.Family, "the last error of %q message %d", r.Text(), m.id)
		d.reasonBytes = 0
		m.save(&batch, m.state, &d)
		s.Change(batch...)
	}
	s.kept[familyID{k.Family, m.id}] = keptJob{true, d.reasonBytes > 0}
}

// body makes a dead letter of a body without a message. Its headers cannot be told from it, and stay at its end.
func (s *salvage) body(k store.Key, value []byte) {
	id, _ := k.Number()
	r, _ := domain.RouteOf(&route.Queue, lostAndFound)
	switch {
	case s.kept[familyID{k.Family, id}].present && k.Name == "":
	case id == 0 || k.Name != "":
		s.Discard(store.QueueBodies, k)
	case len(value) > bounds.QueueBodyMax-len(r.Text()):
		s.Lost(k.Family, "message %d of an unknown queue", id)
		s.Delete(store.QueueBodies, k)
	default:
		s.Lost(k.Family, "the queue of message %d; its body is a dead letter of %s", id, r.Text())
		m := &message{details: noDetails, queue: detachedQueue(k.Family, r), id: id, size: uint16(len(value)), dueMs: s.Time.UnixMilli()}
		var batch store.Batch
		d := details{cause: unreadable}
		d.noteFiles(domain.SalvagedFiles(s.Repair, m.bodyKey()))
		if d.largeBody > 0 { // the row has only the headers
			m.size = 0
			batch.Set(m.bodyKey(), nil)
		}
		m.save(&batch, dead, &d)
		s.Change(batch...)
		s.kept[familyID{k.Family, id}], s.highestID = keptJob{present: true}, max(s.highestID, id)
	}
}

// record keeps a record unless its job is back, and rebuilds its expiry entry.
func (s *salvage) record(k store.Key, value []byte) {
	r, ok := decodeRecord(k, value)
	if !ok || s.kept[familyID{k.Family, r.ID}].present {
		s.Discard(store.QueueRecords, k)
		return
	}
	reason, _ := s.Get(store.QueueReasons.At(k.Family, "", r.ID))
	if r.reasonBytes > 0 && (len(reason) != int(r.reasonBytes) || !utf8.Valid(reason)) {
		s.Lost(k.Family, "the last error of %q message %d", "queue://"+k.Name, r.ID)
		r.reasonBytes = 0
	}
	var batch store.Batch
	r.save(&batch, k.Family, k.Name)
	s.Change(batch...)
	s.kept[familyID{k.Family, r.ID}], s.highestID = keptJob{true, r.reasonBytes > 0}, max(s.highestID, r.ID)
}
