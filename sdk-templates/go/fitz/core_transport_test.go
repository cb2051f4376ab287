package fitz

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"testing"
)

func TestNoByteIsLostWhenTheReadBufferGrows(t *testing.T) {
	var stream []byte
	var messages [][]byte
	for i, size := range []int{10, 61_000, 3000, 3000, 5, 4000, 65_000, 1, 16_000, 60_000, 7} {
		messages = append(messages, bytes.Repeat([]byte{byte(i)}, size))
		stream = append(binary.BigEndian.AppendUint32(stream, uint32(size)), messages[i]...)
	}
	tcp := &tcpTransport{in: bufio.NewReader(bytes.NewReader(stream)), max: 1 << 20}
	for i, want := range messages {
		if got, err := tcp.read(); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("message %d has %d bytes, want %d: %v", i, len(got), len(want), err)
		}
		if grown := tcp.in.Size() == busyReadBytes; grown != (i >= 3) {
			t.Fatalf("the buffer has %d bytes after message %d", tcp.in.Size(), i)
		}
	}
}
