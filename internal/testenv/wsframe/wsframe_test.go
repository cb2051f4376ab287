package wsframe

import (
	"bytes"
	"testing"
)

// The examples of RFC 6455 section 5.7, and lengths on both sides of each form.
func TestExamples(t *testing.T) {
	for _, c := range []struct {
		first  byte
		masked bool
		size   int // of a payload of zeros; else it is Hello
		head   string
	}{
		{Final | Text, false, 0, "\x81\x05"},
		{Final | Text, true, 0, "\x81\x85\x37\xfa\x21\x3d"},
		{Final | Ping, false, 0, "\x89\x05"},
		{Text, false, 125, "\x01\x7d"},
		{Final | Binary, false, 126, "\x82\x7e\x00\x7e"},
		{Final | Binary, false, 256, "\x82\x7e\x01\x00"},
		{Continuation, true, 65535, "\x00\xfe\xff\xff\x37\xfa\x21\x3d"},
		{Final | Binary, false, 65536, "\x82\x7f\x00\x00\x00\x00\x00\x01\x00\x00"},
	} {
		payload := []byte("Hello")
		if c.size > 0 {
			payload = make([]byte, c.size)
		}
		frame := Frame(c.first, c.masked, payload)
		body, found := bytes.CutPrefix(frame, []byte(c.head))
		if !found {
			t.Errorf("%q begins with %x", c.head, frame[:2])
		}
		if c.masked && c.size == 0 && string(body) != "\x7f\x9f\x4d\x51\x58" {
			t.Errorf("masked: %x", body)
		}
		for n := range c.head {
			if h, ok := ParseHead(frame[:n]); ok {
				t.Errorf("%q: %d bytes are the head %+v", c.head, n, h)
			}
		}
		h, ok := ParseHead(frame)
		want := Head{Final: c.first&Final != 0, Masked: c.masked, Opcode: c.first & 0xF, Length: uint64(len(payload)), Size: len(c.head)}
		if c.masked {
			want.Key = key
		}
		if !ok || h != want {
			t.Errorf("%q: %+v, %v; want %+v", c.head, h, ok, want)
		}
		if h.Key.Mask(body); !bytes.Equal(body, payload) {
			t.Errorf("%q: another payload", c.head)
		}
	}
	if h, ok := ParseHead([]byte{0xC2, 0}); !ok || !h.Reserved {
		t.Errorf("%+v, %v", h, ok)
	}
}
