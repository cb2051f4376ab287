package fitztest

import (
	"bytes"
	"encoding/binary"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/internal/testenv/wsframe"
)

// pieceKind defines what a framing found at the start of a stream.
type pieceKind uint8

const (
	pieceUnfinished pieceKind = iota // more bytes are needed
	pieceMessage                     // a transport message
	pieceTaken                       // part of a message that the framing keeps
	pieceAsIs                        // bytes that carry no records, such as a ping
	pieceForeign                     // nothing that an end accepts: it goes through as it is, with everything behind it
)

// piece is what is at the start of a stream.
type piece struct {
	kind    pieceKind
	size    int    // bytes of the stream
	payload []byte // of a message; what was kept before of what is foreign, in frames
}

// framing takes one direction of a connection apart into transport messages, and makes such bytes.
type framing interface {
	next(stream []byte) piece
	// message returns the bytes of a transport message.
	message(payload []byte) []byte
}

// prefixBytes is the size of the length in front of each transport message on TCP.
const prefixBytes = 4

// tcpFraming is a length in front of each transport message (W-10, W-11).
type tcpFraming struct{}

func (tcpFraming) next(stream []byte) piece {
	if len(stream) < prefixBytes {
		return piece{}
	}
	size := binary.BigEndian.Uint32(stream)
	switch {
	case size > bounds.SDKFrameRecvMax:
		return piece{kind: pieceForeign}
	case len(stream)-prefixBytes < int(size):
		return piece{}
	}
	end := prefixBytes + int(size)
	return piece{pieceMessage, end, stream[prefixBytes:end]}
}

func (tcpFraming) message(payload []byte) []byte {
	return append(binary.BigEndian.AppendUint32(make([]byte, 0, prefixBytes+len(payload)), uint32(len(payload))), payload...)
}

// controlMax is the largest payload of a control frame (RFC 6455 section 5.5).
const controlMax = 125

// endOfHead ends the head of an HTTP request or response, and switching begins the one that accepts an upgrade.
var (
	endOfHead = []byte("\r\n\r\n")
	switching = []byte("HTTP/1.1 101 ")
)

// webSocketFraming is an HTTP upgrade and then one binary message for each transport message, in one frame or several (W-20, W-22, W-23).
// Clients mask what they send. A message leaves the network in one frame.
type webSocketFraming struct {
	direction Direction
	upgraded  bool   // the head is over
	inside    bool   // a message was begun and has not ended
	joined    []byte // what came of it
}

func (w *webSocketFraming) next(stream []byte) piece {
	if !w.upgraded {
		return w.head(stream)
	}
	head, ok := wsframe.ParseHead(stream)
	switch {
	case !ok:
		return piece{}
	case !w.accepts(head):
		return w.foreign()
	case uint64(len(stream)-head.Size) < head.Length:
		return piece{}
	}
	end := head.Size + int(head.Length)
	if head.Opcode >= wsframe.Close {
		return piece{kind: pieceAsIs, size: end}
	}
	start := len(w.joined)
	w.joined = append(w.joined, stream[head.Size:end]...)
	head.Key.Mask(w.joined[start:])
	w.inside = !head.Final
	if w.inside {
		return piece{kind: pieceTaken, size: end}
	}
	payload := w.joined
	w.joined = nil
	return piece{pieceMessage, end, payload}
}

// head passes the request or the response of the upgrade on.
func (w *webSocketFraming) head(stream []byte) piece {
	end := bytes.Index(stream, endOfHead)
	switch {
	case end < 0 && len(stream) <= bounds.HTTPHeaderBytesMax:
		return piece{}
	case end < 0, w.direction == ToClient && !bytes.HasPrefix(stream, switching):
		return piece{kind: pieceForeign}
	}
	w.upgraded = true
	return piece{kind: pieceAsIs, size: end + len(endOfHead)}
}

// foreign gives up, with what was kept of a message that has not ended.
func (w *webSocketFraming) foreign() piece {
	if !w.inside {
		return piece{kind: pieceForeign}
	}
	return piece{kind: pieceForeign, payload: wsframe.Frame(wsframe.Binary, w.direction == ToBroker, w.joined)}
}

// accepts reports whether a frame is one that the other end could take as part of a message or as a control frame.
func (w *webSocketFraming) accepts(h wsframe.Head) bool {
	switch {
	case h.Reserved || h.Masked != (w.direction == ToBroker):
		return false
	case h.Opcode >= wsframe.Close:
		return h.Final && h.Length <= controlMax
	case w.inside != (h.Opcode == wsframe.Continuation), h.Opcode != wsframe.Continuation && h.Opcode != wsframe.Binary:
		return false
	}
	return h.Length <= uint64(bounds.SDKFrameRecvMax-len(w.joined))
}

func (w *webSocketFraming) message(payload []byte) []byte {
	return wsframe.Frame(wsframe.Final|wsframe.Binary, w.direction == ToBroker, payload)
}
