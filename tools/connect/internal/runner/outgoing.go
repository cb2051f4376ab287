package runner

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

// outgoing converts a queue message. An attachment becomes the body of m.
func (c *connector) outgoing(ctx context.Context, m *fitz.QueueMessage) (out kind.Message, err error) {
	if m.Attachment != nil {
		if err := c.fetchAttachment(ctx, m); err != nil {
			return out, err
		}
	}
	out.Body = m.Body
	if c.def.Envelope {
		if out, err = unwrap(m.Body); err != nil {
			return out, kind.Reject(fmt.Errorf("not an envelope: %w", err))
		}
	}
	// A broker with memory storage can issue an ID again after a restart, but not with the same time.
	out.ID = "fitz-" + strconv.FormatInt(m.SentAt.UnixMilli(), 10) + "-" + strconv.FormatUint(m.ID, 10)
	out.Job = kind.Job{Route: m.Route, ID: m.ID, Attempt: int(m.Attempt), SetResult: m.SetResult}
	err = c.admitSize(c.sizeOf(out), len(m.Body))
	addHeaders(&out, m.Headers, c.def.Passes)
	return out, err
}

func (c *connector) fetchAttachment(ctx context.Context, m *fitz.QueueMessage) error {
	if len(m.Body) > 0 {
		return kind.Reject(errors.New("the message has a body and an attachment, and a sink can send only one"))
	}
	if err := c.admitUnread(m.Attachment.Size); err != nil {
		return err
	}
	content := bytes.NewBuffer(make([]byte, 0, m.Attachment.Size))
	if err := c.client.Download(ctx, *m.Attachment, content); err != nil {
		return kind.Retry(err)
	}
	m.Body = content.Bytes()
	return nil
}

// queuedBytesMax returns the largest size that a message within message_bytes can have in the queue.
func (c *connector) queuedBytesMax() uint64 {
	if c.def.Envelope {
		return 2*uint64(c.def.MessageBytes) + 1
	}
	return uint64(c.def.MessageBytes)
}

// admitUnread checks the size of a body that has not been read.
func (c *connector) admitUnread(bytes uint64) error {
	queued := int(min(bytes, math.MaxInt32))
	if c.def.Envelope {
		return c.admitSize(queued/2, queued) // the least that its message can have
	}
	return c.admitSize(queued, queued)
}

func (c *connector) admitSize(size, queued int) error {
	err := c.checkSize(size, queued)
	if err == nil || errors.Is(err, errOversize) {
		return err
	}
	return kind.Reject(err)
}

// addHeaders adds the chosen ones of a job's own headers. An envelope's header of the same name wins.
func addHeaders(out *kind.Message, job map[string]string, chosen func(name string) bool) {
	for name, value := range job {
		if !chosen(name) || hasHeader(out.Headers, name) {
			continue
		}
		if out.Headers == nil {
			out.Headers = map[string]string{}
		}
		out.Headers[name] = value
	}
}

// hasHeader ignores case, as HTTP does.
func hasHeader(headers map[string]string, name string) bool {
	for other := range headers {
		if strings.EqualFold(other, name) {
			return true
		}
	}
	return false
}
