package session

import (
	"encoding/binary"
	"sync"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// A record of the public Wire 2 and 3 starts with a u16 type, u8 flags, a u64 correlation ID and a u32 length.
const (
	otherWireLengthAt   = 2 + 1 + 8
	otherWireHeaderSize = otherWireLengthAt + 4
)

// otherWireLogEvery is the shortest time between two warnings, since such a client keeps reconnecting.
const otherWireLogEvery = time.Minute

// otherWireLog limits the rate of the warning.
type otherWireLog struct {
	mu         sync.Mutex
	next       clock.Instant
	suppressed int64
}

// looksLikeOtherWire reports whether a message starts with a complete record of Wire 2 or 3.
func looksLikeOtherWire(message []byte) bool {
	if len(message) < otherWireHeaderSize || wire.MessageType(message[0]) == wire.TypeConnect {
		return false
	}
	length := binary.BigEndian.Uint32(message[otherWireLengthAt:])
	return int64(length) <= int64(len(message)-otherWireHeaderSize)
}

// explainFirstMessage logs the likely cause when a session's first message was rejected because
// its client speaks Wire 2 or 3. That client cannot be told, as it would not understand the reply.
func (s *Session) explainFirstMessage(message []byte) {
	if !s.closing.Load() || !looksLikeOtherWire(message) {
		return
	}
	limit := &s.hub.otherWire
	limit.mu.Lock()
	defer limit.mu.Unlock()
	now := s.hub.clock.Now()
	if now < limit.next {
		limit.suppressed++
		return
	}
	s.hub.log.Warn("a client seems to speak Fitz Wire 2 or 3, which this broker does not support; use a Wire 1 client or one of this broker's SDKs",
		"listener", s.door.Name, "remote", s.conn.RemoteAddr().String(), "suppressed", limit.suppressed)
	limit.next, limit.suppressed = now.Add(otherWireLogEvery), 0
}
