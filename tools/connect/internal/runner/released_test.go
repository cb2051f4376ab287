package runner

import (
	"fmt"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/tools/connect/internal/config"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

// Queues and foreign servers hold what earlier releases wrote, so never change the values that this file expects.

func TestEnvelopeKeepsItsReleasedForm(t *testing.T) {
	for envelope, m := range map[string]kind.Message{
		`{"topic":"a/b","headers":{"Name":"value"},"body":"<é>\n"}`: {
			Topic: "a/b", Headers: map[string]string{"Name": "value"}, Body: []byte("<é>\n"),
		},
		`{"body_base64":"APv//g=="}`: {Body: []byte{0, 0xfb, 0xff, 0xfe}},
		`{"body":""}`:                {},
	} {
		if written, err := wrap(m); string(written) != envelope || err != nil {
			t.Errorf("wrote %s, %v; want %s", written, err, envelope)
		}
		show := func(m kind.Message) string { return fmt.Sprintf("%q %q %q", m.Topic, m.Headers, m.Body) }
		if read, err := unwrap([]byte(envelope)); show(read) != show(m) || err != nil {
			t.Errorf("read %s as %s, %v", envelope, show(read), err)
		}
	}
}

func TestDeadLetterKeepsItsReleasedHeaders(t *testing.T) {
	if got := [...]string{reasonHeader, queueHeader, topicHeader}; got != [...]string{"fitz-connect-reason", "fitz-connect-queue", "fitz-connect-topic"} {
		t.Errorf("the headers are %q", got)
	}
}

// A queue and a foreign server recognize a message by these keys if an earlier release has sent it.
func TestDeduplicationKeepsItsReleasedKeys(t *testing.T) {
	c := &connector{name: "NAME", def: &config.Definition{}}
	if got := c.keyOf(kind.Message{ID: "KEY", SenderKey: true}); got != "MperrgNwSi6eXi-LgnifFq-B" {
		t.Errorf("a sender's key becomes %s", got)
	}
	c.def.Suppress = true
	if got := c.keyOf(kind.Message{ID: "ID"}); got != "YvSDO7xhtwD8g0hdAM4ULMh_" {
		t.Errorf("a source's ID becomes %s", got)
	}
	queued := &fitz.QueueMessage{ID: 42, SentAt: time.UnixMilli(1_700_000_000_123)}
	if m, err := (&sinkPump{connector: c}).outgoing(t.Context(), queued); err != nil || m.ID != "fitz-1700000000123-42" {
		t.Errorf("a sink sends %+v, %v", m, err)
	}
}
