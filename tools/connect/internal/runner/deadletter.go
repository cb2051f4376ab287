package runner

import (
	"cmp"
	"context"
	"fmt"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/connectors"
	"github.com/fitzwire/fitz/tools/connect/internal/config"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
)

// The headers of a source's dead letter.
const (
	reasonHeader = "fitz-connect-reason"
	queueHeader  = "fitz-connect-queue"
	topicHeader  = "fitz-connect-topic"
	// envelopeHeader has the message's envelope without the body, or inBody if the dead letter's body is the envelope.
	envelopeHeader = "fitz-connect-envelope"
	inBody         = "in the body"
)

// envelopeHeaderBytesMax is what a dead letter's headers have room for, besides the reason, the queue and the topic.
const envelopeHeaderBytesMax = bounds.QueueHeadersBytesMax - 3*bounds.QueueReasonBytesMax - 512

// deadLetter stores a message that cannot enter the queue. Only a consumer can make a dead letter, and in the
// connector's queue the application could take the message first. So it goes to a queue of the connector's own.
func (c *connector) deadLetter(ctx context.Context, m kind.Message, problem error) error {
	reason := c.File.Public(problem.Error())
	if most := max(fitz.DefaultBodyMax, c.def.MessageBytes); len(m.Body) > most {
		reason, m.Body = fmt.Sprintf("%s; only its first %d bytes are kept", reason, most), m.Body[:most]
	}
	body, headers, err := withEnvelope(m)
	if err != nil {
		return err
	}
	headers[reasonHeader], headers[queueHeader] = asHeader(reason), asHeader(c.def.Queue)
	o := fitz.SendOptions{Headers: &headers, Key: c.keyOf(m), Buffered: true}
	if o.Key != "" && c.def.Role == config.Source {
		o.KeyLifetime = c.def.Require.Window
	}
	if err := c.send(ctx, connectors.DeadLetters(c.name), body, o); err != nil {
		return err
	}
	c.log.Warn("dead letter", "reason", c.loggable(problem))
	return c.rejectDeadLetters(ctx)
}

// withEnvelope returns the body and headers of a dead letter that has all of a message.
func withEnvelope(m kind.Message) (body []byte, headers fitz.Headers, err error) {
	headers = fitz.Headers{}
	if m.Topic != "" {
		headers[topicHeader] = asHeader(m.Topic)
	}
	rest, err := envelopeWithoutBody(m).encode()
	switch {
	case err != nil || string(rest) == "{}":
	case len(rest) <= envelopeHeaderBytesMax:
		headers[envelopeHeader] = string(rest)
	default:
		headers[envelopeHeader] = inBody
		m.Body, err = wrap(m)
	}
	return m.Body, headers, err
}

func asHeader(text string) string {
	return connectors.Cut(display.Text(connectors.Cut(text, bounds.QueueReasonBytesMax)), bounds.QueueReasonBytesMax)
}

// rejectDeadLetters rejects what is ready in the connector's own queue, including what a killed runner has left there.
func (c *connector) rejectDeadLetters(ctx context.Context) error {
	for {
		messages, err := c.client.Queue().Receive(ctx, connectors.DeadLetters(c.name), &fitz.ReceiveOptions{Attachments: true})
		if err != nil || len(messages) == 0 {
			return err
		}
		if err := messages[0].Reject(ctx, cmp.Or(messages[0].Headers[reasonHeader], "no reason was recorded")); err != nil {
			return err
		}
	}
}
