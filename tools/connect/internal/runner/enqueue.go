package runner

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/connectors"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
	"github.com/fitzwire/fitz/tools/internal/display"
)

// entryOverhead is more than a batch needs for each message besides its body.
const entryOverhead = 32

// The headers of a source's dead letter.
const (
	reasonHeader = "fitz-connect-reason"
	queueHeader  = "fitz-connect-queue"
	topicHeader  = "fitz-connect-topic"
)

// enqueue sends a batch to the broker in order, without waiting for the disk. It returns the beginning of the batch
// that the broker has accepted, which is all of it unless there is an error.
func (c *connector) enqueue(ctx context.Context, batch []kind.Message) (done accepted, err error) {
	var entries []fitz.QueueEntry // small messages without a key share a request
	room := recordBytes - len(c.def.Queue)
	used := 0
	flush := func() error {
		if len(entries) == 0 {
			return nil
		}
		if _, err := c.client.Queue().SendMany(ctx, c.def.Queue, entries, &fitz.SendManyOptions{Buffered: true}); err != nil {
			return err
		}
		done.messages, entries, used = batch[:len(done.messages)+len(entries)], entries[:0], 0
		return nil
	}
	for i, m := range batch {
		body, problem := c.convert(m)
		key, size := c.keyOf(m), len(body)+entryOverhead
		shares := problem == nil && key == "" && size <= room
		if !shares || used+size > room {
			if err := flush(); err != nil {
				return done, err
			}
		}
		switch {
		case shares:
			entries, used = append(entries, fitz.QueueEntry{Body: body}), used+size
			continue
		case errors.Is(problem, errOversize):
			return done, problem
		case problem != nil:
			if err := c.deadLetter(ctx, m, problem); err != nil {
				return done, err
			}
			done.dead++
		default:
			if err := c.send(ctx, c.def.Queue, body, fitz.SendOptions{Key: key, Buffered: true}); err != nil {
				return done, err
			}
		}
		done.messages = batch[:i+1]
	}
	err = flush()
	return done, err
}

// convert returns the body of the queue message, or why there can be none.
func (c *connector) convert(m kind.Message) (body []byte, problem error) {
	if m.Problem != nil {
		return nil, m.Problem
	}
	if c.def.Suppress && m.ID == "" {
		return nil, errors.New("the message has no id, so its duplicates cannot be suppressed")
	}
	body, size := m.Body, c.sizeOf(m)
	if c.def.Envelope && size <= c.def.MessageBytes {
		if body, problem = wrap(m); problem != nil {
			return nil, fmt.Errorf("cannot be put into an envelope: %w", problem)
		}
	}
	return body, c.checkSize(size, len(body))
}

// keyOf returns a message's idempotency key, or "". It is a hash, so that an ID of any length fits, and a foreign
// sender cannot choose the key of another producer.
func (c *connector) keyOf(m kind.Message) string {
	if m.ID == "" || !c.def.Suppress && !m.SenderKey {
		return ""
	}
	sum := sha256.Sum256([]byte(c.name + "\x00" + m.ID))
	return base64.RawURLEncoding.EncodeToString(sum[:18])
}

// send sends one message. A body that consumers would not fetch by default becomes an attachment.
func (c *connector) send(ctx context.Context, queue string, body []byte, o fitz.SendOptions) error {
	if len(body) > fitz.DefaultBodyMax {
		attachment, err := c.client.Upload(ctx, queue, bytes.NewReader(body))
		if err != nil {
			return err
		}
		body, o.Attachment = nil, &attachment
	}
	_, err := c.client.Queue().Send(ctx, queue, body, &o)
	return err
}

// deadLetter stores a message that cannot enter the queue. Only a consumer can make a dead letter, and in the
// connector's queue the application could take the message first. So it goes to a queue of the connector's own.
func (c *connector) deadLetter(ctx context.Context, m kind.Message, problem error) error {
	reason, body := c.File.Public(problem.Error()), m.Body
	if most := max(fitz.DefaultBodyMax, c.def.MessageBytes); len(body) > most {
		reason, body = fmt.Sprintf("%s; only its first %d bytes are kept", reason, most), body[:most]
	}
	headers := fitz.Headers{reasonHeader: asHeader(reason), queueHeader: asHeader(c.def.Queue)}
	if m.Topic != "" {
		headers[topicHeader] = asHeader(m.Topic)
	}
	o := fitz.SendOptions{Headers: &headers, Key: c.keyOf(m), Buffered: true}
	if err := c.send(ctx, connectors.DeadLetters(c.name), body, o); err != nil {
		return err
	}
	c.log.Warn("dead letter", "reason", c.loggable(problem))
	return c.rejectDeadLetters(ctx)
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
