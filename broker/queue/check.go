package queue

import (
	"fmt"
	"unicode/utf8"

	"github.com/fitzwire/fitz/broker/store"
)

// Check is part of domain.Stored: every message has an id of its own, its body with valid headers,
// and the reason and files that its row announces. No body or reason is without its message.
func (d *Domain) Check() (string, error) {
	messages, failed := map[uint64]*message{}, map[uint64]*message{}
	for _, b := range d.All {
		for _, q := range b.Family.queues.All {
			for id, m := range q.messages.Scan {
				if messages[id] != nil {
					return "", store.Damage(m.key())
				}
				messages[id] = m
				if m.reasonBytes > 0 {
					failed[id] = m
				}
			}
		}
	}
	summary := fmt.Sprintf("queue: %d messages", len(messages))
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
func (d *Domain) checkRows(t store.Table, messages map[uint64]*message, valid func(*message, []byte) bool) error {
	err := d.Store.Each(t, func(k store.Key, value []byte) bool {
		id, _ := k.Number()
		m := messages[id]
		delete(messages, id)
		return m != nil && m.queue.family.Number == k.Family && valid(m, value)
	})
	if err != nil {
		return err
	}
	for id, m := range messages {
		return store.Damage(t.At(m.queue.family.Number, "", id))
	}
	return nil
}
