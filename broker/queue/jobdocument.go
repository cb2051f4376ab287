package queue

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// jobDocument is the body of /v1/queues/send. The options are in it too, because a URL is logged and they may be content.
type jobDocument struct {
	Body    []byte `json:"body"`
	Headers []struct {
		Name  string `json:"name"`
		Value string `json:"value"`
	} `json:"headers"`
	DelayMs  int64  `json:"delay_ms"`
	Group    string `json:"group"`
	Unique   string `json:"unique"`
	Priority int64  `json:"priority"`
}

// parseJob reads a jobDocument, and checks the limits that the wire's decoder checks for a client.
func parseJob(r pattern.Route, text []byte, limits *bounds.Limits) (Job, error) {
	var d *jobDocument
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&d); err != nil && err != io.EOF {
		return Job{}, fmt.Errorf("the job cannot be read: %w", err)
	}
	switch _, err := decoder.Token(); {
	case d == nil || err != io.EOF:
		return Job{}, errors.New(`the job must be one JSON object, such as {"body": "aGk="}`)
	case d.DelayMs < 0 || d.DelayMs/1000 > limits.QueueDelaySecsMax:
		return Job{}, fmt.Errorf("the delay must be from 0 to %d s (queue_delay_secs_max)", limits.QueueDelaySecsMax)
	case d.Priority < -bounds.QueuePriorityMax || d.Priority > bounds.QueuePriorityMax:
		return Job{}, fmt.Errorf("priority must be from -%d to %[1]d", bounds.QueuePriorityMax)
	case len(d.Group) > bounds.QueueGroupBytesMax:
		return Job{}, fmt.Errorf("the group exceeds %d bytes (queue_group_bytes_max)", bounds.QueueGroupBytesMax)
	case len(d.Unique) > bounds.QueueUniqueBytesMax:
		return Job{}, fmt.Errorf("the unique key exceeds %d bytes (queue_unique_bytes_max)", bounds.QueueUniqueBytesMax)
	}
	entry := wire.QueueEntry{
		Body: d.Body, Delay: uint64(d.DelayMs / 1000), DelayFraction: uint32(d.DelayMs % 1000),
		Group: d.Group, Unique: d.Unique, Priority: int32(d.Priority),
	}
	for _, h := range d.Headers {
		entry.Headers = append(entry.Headers, wire.QueueHeader{Key: h.Name, Value: h.Value})
	}
	return NewJob(r, entry)
}
