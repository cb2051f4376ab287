package runner

import (
	"bytes"
	"maps"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

func TestEnvelopeKeepsEveryByte(t *testing.T) {
	for _, body := range []string{"", "text <b>\n", "\xff\x00", strings.Repeat("\x01", 300), strings.Repeat("\u2028\"", 300)} {
		in := kind.Message{Topic: "a/\"b\"", Headers: map[string]string{"h\n": "\x1b"}, Body: []byte(body)}
		wrapped, err := wrap(in)
		if err != nil || len(wrapped) > 2*len(body)+100 {
			t.Fatalf("%q: %d bytes, %v", body, len(wrapped), err)
		}
		out, err := unwrap(wrapped)
		if err != nil || out.Topic != in.Topic || !maps.Equal(out.Headers, in.Headers) || !bytes.Equal(out.Body, in.Body) {
			t.Errorf("%s: %+v, %v", wrapped, out, err)
		}
	}
}

func TestWhatIsNoEnvelopeIsAnError(t *testing.T) {
	for _, m := range []kind.Message{{Topic: "\xff"}, {Headers: map[string]string{"a": "\xff"}}} {
		if _, err := wrap(m); err == nil {
			t.Errorf("%+v was wrapped", m)
		}
	}
	for _, text := range []string{
		"", "text", "null", "{}", `{"body":1}`, `{"body":"a"} x`, `{"body":"a","body_base64":"YQ=="}`, `{"body":"a","topik":"b"}`,
		`{"body_base64":"*"}`, "{\"body\":\"\xff\"}",
	} {
		if _, err := unwrap([]byte(text)); err == nil {
			t.Errorf("%q was unwrapped", text)
		}
	}
}
