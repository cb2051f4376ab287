package main

import (
	"encoding/binary"
	"fmt"

	"github.com/fitzwire/fitz/generated/go/wire"
)

const (
	noticeRoute   = "notice://bench/orders/created"
	noticePattern = "notice://bench/orders/*"
	noticeBytes   = 256
)

func noticeRows() []row {
	return []row{
		noticeRow("notice-50", "256 bytes to 50 wildcard subscribers", 50),
		noticeRow("notice-1000", "256 bytes to 1,000 wildcard subscribers", 1000),
		{
			claim: claim{Name: "notice-serial", Work: "serial publish to delivery", Peer: "NATS core", Operation: "delivery", Timed: true},
			ours:  on(fitzServer, oneByOne(dialFitzTopic)), peer: on(natsServer, oneByOne(dialNATSTopic)),
		},
	}
}

func noticeRow(name, work string, subscribers int) row {
	return row{
		claim: claim{Name: name, Work: work, Peer: "NATS core", Operation: "delivery"},
		ours:  on(fitzServer, inBursts(dialFitzTopic, subscribers)),
		peer:  on(natsServer, inBursts(dialNATSTopic, subscribers)),
	}
}

// A topic is a raw client that publishes to one route, or receives from it.
type topic interface {
	post(body []byte)
	flush() error
	receive() (body []byte, err error)
}

type topicDialer func(b *bench, s *server, subscribe bool) (topic, error)

type fitzTopic struct{ *fitzConn }

func dialFitzTopic(b *bench, s *server, subscribe bool) (topic, error) {
	c, err := b.dialFitz(s)
	if err == nil && subscribe {
		_, err = c.call(wire.TypeNoticeSubscribe, &wire.NoticeSubscribeRequest{Pattern: noticePattern})
	}
	return fitzTopic{c}, err
}

func (c fitzTopic) post(body []byte) {
	value, err := (&wire.NoticePublishRequest{Route: noticeRoute, Body: body}).AppendValue(c.value)
	c.put(wire.TypeNoticePublish, value, err)
}

// receive compares the route where it must be, as natsTopic compares the head.
func (c fitzTopic) receive() ([]byte, error) {
	value, err := c.next(wire.TypeNoticeNotify)
	if err != nil {
		return nil, err
	}
	body := len(value) - noticeBytes
	route := body - lengthBytes - len(noticeRoute)
	if route < 0 || string(value[route:][:len(noticeRoute)]) != noticeRoute {
		return nil, fmt.Errorf("unexpected notice %q", value)
	}
	return value[body:], nil
}

type natsTopic struct {
	natsConn
	subject, head string
}

func dialNATSTopic(b *bench, s *server, subscribe bool) (topic, error) {
	var subjects []string
	if subscribe {
		subjects = append(subjects, subjectOf(noticePattern))
	}
	c, err := b.dialNATS(s, subjects...)
	return &natsTopic{c, subjectOf(noticeRoute), natsHead(subjectOf(noticeRoute), noticeBytes)}, err
}

func (c *natsTopic) post(body []byte)         { c.publish(c.subject, body) }
func (c *natsTopic) receive() ([]byte, error) { return c.message(c.head, noticeBytes) }

// numbered returns a function that publishes the next n notices, each with its number, in one write.
func numbered(t topic, n int) func() error {
	body, number := make([]byte, noticeBytes), uint64(0)
	return func() error {
		for range n {
			number++
			binary.BigEndian.PutUint64(body, number)
			t.post(body)
		}
		return t.flush()
	}
}

// inOrder returns a function that receives the next number. A notice that was refused or lost is a gap, or a round that never ends.
func inOrder(t topic) func() error {
	number := uint64(0)
	return func() error {
		number++
		body, err := t.receive()
		if err == nil && binary.BigEndian.Uint64(body) != number {
			return fmt.Errorf("notice %d in place of %d", binary.BigEndian.Uint64(body), number)
		}
		return err
	}
}

func inBursts(dial topicDialer, subscribers int) func(*bench, *server) (*load, error) {
	return func(b *bench, s *server) (*load, error) {
		receivers, err := many(subscribers, func(int) (func() error, error) {
			t, err := dial(b, s, true)
			return inOrder(t), err
		})
		if err != nil {
			return nil, err
		}
		publisher, err := dial(b, s, false)
		return serial(s, b.fanOut(numbered(publisher, burst), receivers)), err
	}
}

func oneByOne(dial topicDialer) func(*bench, *server) (*load, error) {
	return func(b *bench, s *server) (*load, error) {
		subscriber, err := dial(b, s, true)
		if err != nil {
			return nil, err
		}
		publisher, err := dial(b, s, false)
		return serial(s, deliver(publisher, subscriber)), err
	}
}

func deliver(from, to topic) step {
	send, receive := numbered(from, 1), inOrder(to)
	return func() (int, error) {
		if err := send(); err != nil {
			return 0, err
		}
		return 1, receive()
	}
}
