package main

import (
	"encoding/binary"
	"fmt"

	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// lengthBytes is the size of the length before a transport message on TCP.
const lengthBytes = 4

// fitzConn is a negotiated session with one record in each transport message and without labels.
type fitzConn struct {
	*conn
	value []byte // empty, with room to encode a value
	asked []question
}

// A question is a request whose reply is not read yet.
type question struct {
	typ  wire.MessageType
	into decoder // nil where the success is all that matters
}

type decoder interface{ DecodeValue([]byte) error }

func newFitzConn(c *conn) *fitzConn { return &fitzConn{conn: c, value: make([]byte, 0, 1024)} }

func (b *bench) dialFitz(s *server) (*fitzConn, error) {
	raw, err := b.dial(s)
	if err != nil {
		return nil, err
	}
	return greetFitz(raw)
}

// greetFitz negotiates a session on a new connection.
func greetFitz(raw *conn) (*fitzConn, error) {
	c := newFitzConn(raw)
	c.put(wire.TypeConnect, []byte(raw.jwt), nil)
	if err := c.flush(); err != nil {
		return nil, err
	}
	if _, err := c.next(wire.TypeServerHello); err != nil {
		return nil, err
	}
	c.send(wire.TypeClientHello, &wire.ClientHello{Capabilities: wire.CapLifecycle | wire.CapLiveInventory})
	return c, c.flush()
}

// put appends a value, or keeps the error of its encoder for flush.
func (c *fitzConn) put(t wire.MessageType, value []byte, err error) {
	if err != nil {
		c.err = err
	}
	c.out = binary.BigEndian.AppendUint32(c.out, uint32(codec.RecordHeaderSize(uint16(t))+len(value)))
	c.out = codec.AppendRecord(c.out, uint16(t), value)
}

type encoder interface{ AppendValue([]byte) ([]byte, error) }

// send is put for callers that can let m be on the heap.
func (c *fitzConn) send(t wire.MessageType, m encoder) {
	value, err := m.AppendValue(c.value)
	c.put(t, value, err)
}

// next returns the value of the next message, which must have that type.
func (c *fitzConn) next(t wire.MessageType) ([]byte, error) {
	length, err := c.in.Peek(lengthBytes)
	if err != nil {
		return nil, err
	}
	message, err := c.take(lengthBytes + int(binary.BigEndian.Uint32(length)))
	if err != nil {
		return nil, err
	}
	record, rest, err := codec.NextRecord(message[lengthBytes:])
	if err != nil || record.Type != uint16(t) || len(rest) > 0 {
		return nil, fmt.Errorf("got %q, want one record of type %d", message, t)
	}
	return record.Value, nil
}

// success returns the next reply, which must not be a refusal.
func (c *fitzConn) success(t wire.MessageType) ([]byte, error) {
	value, err := c.next(t)
	if err == nil && (len(value) == 0 || value[0] != 0) {
		return nil, fmt.Errorf("request of type %d refused: %q", t, value)
	}
	return value, err
}

func (c *fitzConn) call(t wire.MessageType, m encoder) ([]byte, error) {
	c.send(t, m)
	if err := c.flush(); err != nil {
		return nil, err
	}
	return c.success(t)
}

// ask appends a request for the next settle.
func (c *fitzConn) ask(t wire.MessageType, m encoder, into decoder) {
	c.send(t, m)
	c.asked = append(c.asked, question{t, into})
}

// settle sends what was asked in one write, and reads a success for each request. Only the bytes of the last reply stay valid.
func (c *fitzConn) settle() error {
	asked, err := c.asked, c.flush()
	c.asked = c.asked[:0]
	for i := 0; i < len(asked) && err == nil; i++ {
		var value []byte
		if value, err = c.success(asked[i].typ); err == nil && asked[i].into != nil {
			err = asked[i].into.DecodeValue(value)
		}
	}
	return err
}

func (c *fitzConn) request(v verb, l *lease) {
	var value []byte
	var err error
	switch v {
	case acquire:
		value, err = (&wire.LeaseAcquireRequest{Route: l.route, OwnerID: owner, TTL: l.seconds}).AppendValue(c.value)
	case renew:
		value, err = (&wire.LeaseRenewRequest{Route: l.route, OwnerID: owner, FencingToken: l.token, TTL: l.seconds}).AppendValue(c.value)
	case release:
		value, err = (&wire.LeaseReleaseRequest{Route: l.route, OwnerID: owner, FencingToken: l.token}).AppendValue(c.value)
	}
	c.put(wire.MessageType(v), value, err)
}

func (c *fitzConn) reply(v verb, l *lease) error {
	value, err := c.success(wire.MessageType(v))
	if err != nil || v != acquire {
		return err
	}
	var grant wire.LeaseAcquireReplyView
	if grant.DecodeValue(value) != nil || grant.Kind != wire.LeaseGrantKindAcquired || grant.FencingToken <= l.token {
		return fmt.Errorf("%s: %x is no new grant", l.route, value)
	}
	l.token = grant.FencingToken
	return nil
}
