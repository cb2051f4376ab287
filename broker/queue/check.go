package queue

import (
	"fmt"
	"unicode/utf8"

	"github.com/fitzwire/fitz/broker/store"
)

// familyID names a job. An import can give two families the same id.
type familyID struct {
	family uint32
	id     uint64
}

// Check is part of domain.Stored: every message has an id of its own in its family, its body with valid headers,
// and the reason and files that its row announces. No body is without its message, and no
// reason without its message or record. Records and their expiry entries match.
func (d *Domain) Check() (string, error) {
	messages, failed := map[familyID]*message{}, map[familyID]*message{}
	for number, b := range d.All {
		for _, q := range b.Family.queues.All {
			for _, m := range q.messages.Scan {
				id := familyID{number, m.id}
				if messages[id] != nil {
					return "", store.Damage(m.key())
				}
				if m.state == stub {
					continue
				}
				messages[id] = m
				if m.reasonBytes > 0 {
					failed[id] = m
				}
			}
		}
	}
	summary := fmt.Sprintf("queue: %d messages", len(messages))
	if err := d.checkRecords(messages, failed); err != nil {
		return "", err
	}
	err := d.checkRows(store.QueueBodies, messages, func(m *message, value []byte) bool {
		_, headers, ok := splitBody(value, m.size, m.headerBytes)
		files, err := d.Store.Files(m.bodyKey())
		return ok && checkHeaders(headers) == nil && err == nil && m.matches(files)
	})
	if err != nil {
		return "", err
	}
	err = d.checkRows(store.QueueReasons, failed, func(m *message, reason []byte) bool {
		return len(reason) == int(m.reasonBytes) && utf8.Valid(reason)
	})
	if err != nil {
		return "", err
	}
	return summary, nil
}

// checkRows checks that a table has one valid row for each of the messages, and no other. It empties the map.
func (d *Domain) checkRows(t store.Table, messages map[familyID]*message, valid func(*message, []byte) bool) error {
	err := d.Store.Each(t, func(k store.Key, value []byte) bool {
		id, _ := k.Number()
		m := messages[familyID{k.Family, id}]
		delete(messages, familyID{k.Family, id})
		return m != nil && valid(m, value)
	})
	if err != nil {
		return err
	}
	for m := range messages {
		return store.Damage(t.At(m.family, "", m.id))
	}
	return nil
}

// checkRecords checks that no record has the id of a message, and that each has its expiry entry.
// It adds those with a reason to failed.
func (d *Domain) checkRecords(messages, failed map[familyID]*message) error {
	type place struct {
		family uint32
		entry  expiryEntry
	}
	expected := map[place]bool{}
	err := d.Store.Each(store.QueueRecords, func(k store.Key, value []byte) bool {
		r, ok := decodeRecord(k, value)
		if !ok || messages[familyID{k.Family, r.ID}] != nil || r.ID > d.idLimit {
			return false
		}
		expected[place{k.Family, r.expiry(k.Name, len(value))}] = true
		if r.reasonBytes > 0 {
			failed[familyID{k.Family, r.ID}] = &message{details: &details{reasonBytes: r.reasonBytes}}
		}
		return true
	})
	if err != nil {
		return err
	}
	err = d.Store.Each(store.QueueRecordExpiries, func(k store.Key, value []byte) bool {
		e, _ := decodeExpiry(k, value)
		found := expected[place{k.Family, e}]
		delete(expected, place{k.Family, e})
		return found
	})
	if err != nil {
		return err
	}
	for p := range expected {
		return store.Damage(p.entry.key(p.family))
	}
	return nil
}
