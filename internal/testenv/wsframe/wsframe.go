// Package wsframe writes and reads frames of the WebSocket protocol (RFC 6455 section 5.2) for tests and for the network of fitztest.
// Broker and SDK do not use it, so that it can judge theirs.
package wsframe

import "encoding/binary"

// First bytes of frames: an opcode, and Final in the last frame of a message. Close and the opcodes above it are control frames.
const (
	Continuation = 0x0
	Text         = 0x1
	Binary       = 0x2
	Close        = 0x8
	Ping         = 0x9
	Pong         = 0xA
	Final        = 0x80
)

// Lengths that represent a longer field behind them, and the bit beside them.
const (
	length16 = 126
	length64 = 127
	maskBit  = 0x80
)

// Key is a masking key.
type Key [4]byte

// key masks all that Frame returns, as in the examples of RFC 6455: no intermediary that chosen bytes could fool reads along in a test.
var key = Key{0x37, 0xfa, 0x21, 0x3d}

// Frame returns a frame with that first byte and the shortest form of its length. Clients mask what they send.
func Frame(first byte, masked bool, payload []byte) []byte {
	second := byte(0)
	if masked {
		second = maskBit
	}
	frame := append(make([]byte, 0, 2+8+len(key)+len(payload)), first)
	switch n := len(payload); {
	case n < length16:
		frame = append(frame, second|byte(n))
	case n <= 0xFFFF:
		frame = binary.BigEndian.AppendUint16(append(frame, second|length16), uint16(n))
	default:
		frame = binary.BigEndian.AppendUint64(append(frame, second|length64), uint64(n))
	}
	if !masked {
		return append(frame, payload...)
	}
	frame = append(append(frame, key[:]...), payload...)
	key.Mask(frame[len(frame)-len(payload):])
	return frame
}

// Head is the head of a frame.
type Head struct {
	Final, Reserved, Masked bool // Reserved when one of those bits is set
	Opcode                  byte
	Length                  uint64 // as declared
	Key                     Key
	Size                    int // of the head in bytes
}

// ParseHead reports false when the head is not complete.
func ParseHead(b []byte) (Head, bool) {
	if len(b) < 2 {
		return Head{}, false
	}
	h := Head{Final: b[0]&Final != 0, Reserved: b[0]&0x70 != 0, Masked: b[1]&maskBit != 0, Opcode: b[0] & 0xF,
		Length: uint64(b[1] &^ maskBit), Size: 2}
	switch h.Length {
	case length16:
		h.Size += 2
	case length64:
		h.Size += 8
	}
	if len(b) < h.Size {
		return Head{}, false
	}
	if h.Size > 2 {
		h.Length = 0
	}
	for _, digit := range b[2:h.Size] {
		h.Length = h.Length<<8 | uint64(digit)
	}
	if h.Masked {
		if len(b) < h.Size+len(h.Key) {
			return Head{}, false
		}
		h.Size += copy(h.Key[:], b[h.Size:])
	}
	return h, true
}

// Mask adds a mask to a payload or removes it. A key of zeros changes nothing.
func (k Key) Mask(payload []byte) {
	for i := range payload {
		payload[i] ^= k[i%len(k)]
	}
}
