package zeromq

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"net"

	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

// The flags of a ZMTP frame.
const (
	flagMore    = 1
	flagLong    = 2
	flagCommand = 4
)

const (
	greetingBytes   = 64
	commandBytesMax = 16 << 10
)

// stream is a buffered socket. The library reads it only during the handshake.
type stream struct {
	net.Conn
	in      *bufio.Reader
	out     *bufio.Writer
	left    int   // of the greeting or the current command
	refusal error // from the peer's ERROR command
}

func (s *stream) Write(p []byte) (int, error) { return s.out.Write(p) }

// Read checks the size of each command before the library allocates it.
func (s *stream) Read(p []byte) (int, error) {
	if err := s.out.Flush(); err != nil {
		return 0, err
	}
	if s.left == 0 {
		h, err := peekHeader(s.in)
		if err != nil {
			return 0, err
		}
		if h.size > commandBytesMax || h.flags&flagMore != 0 {
			return 0, fmt.Errorf("the peer's handshake exceeds one frame of %d bytes", commandBytesMax)
		}
		s.left = h.length + int(h.size)
		frame, err := s.in.Peek(s.left)
		if err != nil {
			return 0, err
		}
		for _, name := range []string{"\x05ERROR", "\x5eRROR"} { // the second is how libzmq 4.3.4 spells it
			if reason, ok := bytes.CutPrefix(frame[h.length:], []byte(name)); ok && len(reason) > 0 {
				s.refusal = fmt.Errorf(
					"the peer rejected the connection, as it does for wrong credentials: %q", reason[1:])
			}
		}
	}
	n, err := s.in.Read(p[:min(len(p), s.left)])
	s.left -= n
	return n, err
}

type header struct {
	flags  byte
	length int   // of the header
	size   int64 // of the frame's body
}

func peekHeader(in *bufio.Reader) (header, error) {
	raw, err := in.Peek(2)
	if err != nil {
		return header{}, err
	}
	if raw[0]&flagLong == 0 {
		return header{raw[0], 2, int64(raw[1])}, nil
	}
	if raw, err = in.Peek(9); err != nil {
		return header{}, err
	}
	return header{raw[0], 9, int64(min(binary.BigEndian.Uint64(raw[1:]), math.MaxInt64))}, nil
}

// readMessage reads a message of one frame, which is its body, or of two, which are its topic and its body. It keeps
// at most limit bytes of a body, and sets Problem for a larger message and for one with more frames.
func readMessage(in *bufio.Reader, limit int) (m kind.Message, isCommand bool, err error) {
	for frames := 1; ; frames++ {
		h, err := peekHeader(in)
		if err != nil {
			return m, false, err
		}
		in.Discard(h.length) // buffered by the peek
		if isCommand = h.flags&flagCommand != 0; isCommand {
			if frames > 1 || h.flags&flagMore != 0 {
				return m, false, errors.New("a command is part of a multipart message")
			}
			limit = commandBytesMax
		}
		if frames == 2 {
			m.Topic, m.Body = string(m.Body), nil
		}
		kept := min(h.size, int64(limit-len(m.Body)))
		m.Body = append(m.Body, make([]byte, kept)...)
		if _, err := io.ReadFull(in, m.Body[int64(len(m.Body))-kept:]); err != nil {
			return m, false, err
		}
		if kept < h.size {
			m.Problem = fmt.Errorf("a frame of %d bytes exceeds message_bytes (%d)", h.size, limit)
			if _, err := io.CopyN(io.Discard, in, h.size-kept); err != nil {
				return m, false, err
			}
		}
		if h.flags&flagMore == 0 {
			if frames > 2 {
				m.Problem = fmt.Errorf("the message has %d frames: expected a body, or a topic and a body", frames)
			}
			return m, isCommand, nil
		}
	}
}

// pingContext returns what the answer to a PING command repeats.
func pingContext(command []byte) (echo []byte, isPing bool) {
	const ttlBytes = 2
	rest, isPing := bytes.CutPrefix(command, []byte("\x04PING"))
	return rest[min(ttlBytes, len(rest)):], isPing
}
