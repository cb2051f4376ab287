package wireshark

import (
	"encoding/binary"
	"math/rand/v2"

	"github.com/fitzwire/fitz/conformance/oracle"
	"github.com/fitzwire/fitz/internal/testenv/wsframe"
)

// capture builds a pcap file with one TCP connection. It cuts the bytes of each direction into segments of random sizes,
// so that messages both span segments and share them.
type capture struct {
	file       []byte
	random     *rand.Rand
	brokerPort uint16
	websocket  bool
	sequence   map[oracle.Direction]uint32
	dir        oracle.Direction // of pending
	pending    []byte
}

const clientPort = 50000

func newCapture(brokerPort uint16, websocket bool) *capture {
	c := &capture{random: rand.New(rand.NewPCG(1, 2)), brokerPort: brokerPort, websocket: websocket,
		sequence: map[oracle.Direction]uint32{oracle.Up: 1000, oracle.Down: 9000}}
	const magic, version, snapLength, rawIP = 0xa1b2c3d4, 2<<16 | 4, 1 << 18, 101
	c.file = appendWords(nil, magic, version, 0, 0, snapLength, rawIP)
	if websocket {
		const upgrade = "Upgrade: websocket\r\nConnection: Upgrade\r\n"
		c.segment(oracle.Up, []byte("GET /ws HTTP/1.1\r\nHost: localhost\r\n"+upgrade+
			"Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n\r\n"))
		c.segment(oracle.Down, []byte("HTTP/1.1 101 Switching Protocols\r\n"+upgrade+
			"Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n\r\n"))
	}
	return c
}

func appendWords(b []byte, words ...uint32) []byte {
	for _, w := range words {
		b = binary.BigEndian.AppendUint32(b, w)
	}
	return b
}

// send adds one transport message.
func (c *capture) send(dir oracle.Direction, message []byte) {
	if dir != c.dir {
		c.flush()
	}
	c.dir = dir
	if c.websocket {
		c.pending = append(c.pending, wsframe.Frame(wsframe.Final|wsframe.Binary, dir == oracle.Up, message)...)
		return
	}
	c.pending = append(appendWords(c.pending, uint32(len(message))), message...)
}

func (c *capture) flush() {
	for len(c.pending) > 0 {
		largest := []int{3, 100, 1460}[c.random.IntN(3)]
		n := min(len(c.pending), 1+c.random.IntN(largest))
		c.segment(c.dir, c.pending[:n])
		c.pending = c.pending[n:]
	}
}

// segment adds one IPv4 packet. Wireshark does not verify checksums by default.
func (c *capture) segment(dir oracle.Direction, data []byte) {
	ports, back := clientPort<<16|uint32(c.brokerPort), oracle.Down
	if dir == oracle.Down {
		ports, back = uint32(c.brokerPort)<<16|clientPort, oracle.Up
	}
	const headers, loopback = 40, 127<<24 | 1
	size := uint32(headers + len(data))
	c.file = appendWords(c.file, 0, 0, size, size)
	c.file = appendWords(c.file, 0x4500<<16|size, 0, 64<<24|6<<16, loopback, loopback)    // IPv4: TTL 64, TCP
	c.file = appendWords(c.file, ports, c.sequence[dir], c.sequence[back], 0x5018ffff, 0) // TCP: PSH and ACK
	c.file = append(c.file, data...)
	c.sequence[dir] += uint32(len(data))
}
