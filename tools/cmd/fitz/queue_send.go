package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
)

type sendCmd struct {
	Route       string        `arg:"" help:"queue://realm/area/resource"`
	Bodies      bodies        `embed:""`
	Delay       time.Duration `placeholder:"DURATION" help:"Time until the message can be received, in whole seconds."`
	Key         *string       `placeholder:"KEY" help:"Idempotency key: sending it again within queue_key_ms stores nothing. With --lines, line N has the key KEY/N."`
	Header      []bytesArg    `sep:"none" placeholder:"NAME=VALUE" help:"A header of the message. Repeat the flag for several."`
	MaxAttempts uint32        `name:"max-attempts" placeholder:"N" help:"Make the message a dead letter after N failed attempts, instead of the broker's queue_attempts_max."`
	Expires     time.Duration `placeholder:"DURATION" help:"Make the message a dead letter if it still waits after this time, in whole seconds."`
}

// Help is the long help text.
func (*sendCmd) Help() string {
	return `The exit code is 0 when the messages are on the broker's disk. --json prints their ids.

` + linesHelp + ` Messages keep the order of the lines. Lines that arrive
together are stored together, unless --key is given. A line that was in flight when the connection dropped is not stored
twice, if the broker is back within queue_key_ms (2 minutes).`
}

// Run sends messages.
func (c *sendCmd) Run(a *app) error {
	if err := checkRoute(&route.Queue, c.Route); err != nil {
		return err
	}
	template, err := c.template()
	if err != nil {
		return err
	}
	return c.Bodies.store(a, c.Route, func(client *fitz.Client, attachment *fitz.Attachment) lineStore {
		s := &sender{app: a, queue: client.Queue(), route: c.Route, template: template, attachment: attachment, most: bounds.QueueBatchMax}
		switch {
		case c.Bodies.Lines && c.Key == nil:
			return s.batch
		case c.Bodies.Lines:
			return s.single(func() string { return fmt.Sprintf("%s/%d", *c.Key, s.sent+1) })
		case c.Key != nil:
			return s.single(func() string { return *c.Key })
		}
		return s.single(func() string { return "" })
	})
}

// template checks the flags and returns the options of every message.
func (c *sendCmd) template() (e fitz.QueueEntry, err error) {
	const longest = bounds.QueueDelaySecsMax * time.Second
	if err := checkSeconds("--delay", c.Delay, 0, longest); err != nil {
		return e, err
	}
	if err := checkSeconds("--expires", c.Expires, 0, longest); err != nil {
		return e, err
	}
	if c.Expires > 0 && c.Expires <= c.Delay {
		return e, usage("--expires must be longer than --delay, because both count from sending")
	}
	if c.Key != nil && *c.Key == "" { // an unset shell variable must not turn the protection off
		return e, usage("--key must not be empty")
	}
	headers, err := parseHeaders(c.Header)
	return fitz.QueueEntry{Delay: c.Delay, Headers: headers, MaxAttempts: c.MaxAttempts, ExpiresAfter: c.Expires}, err
}

func parseHeaders(flags []bytesArg) (map[string]string, error) {
	headers := map[string]string{}
	for _, flag := range flags {
		name, value, found := strings.Cut(flag.value, "=")
		_, repeated := headers[name]
		switch {
		case !found || name == "":
			return nil, usage("--header must be NAME=VALUE, not %q", flag.value)
		case !utf8.ValidString(flag.value):
			return nil, usage("--header %q is not UTF-8", name)
		case repeated:
			return nil, usage("--header %q is given twice", name)
		}
		headers[name] = value
	}
	return headers, nil
}

// sender stores bodies in one queue.
type sender struct {
	*app
	queue      *fitz.QueueClient
	route      string
	template   fitz.QueueEntry
	attachment *fitz.Attachment // of a lone body
	sent       int

	most int    // lines in one batch
	key  string // of the batch in flight, until the broker has answered it
}

// single returns a lineStore that sends one body per request.
func (s *sender) single(key func() string) lineStore {
	return func(ctx context.Context, bodies [][]byte, _ bool) (int, error) {
		id, err := s.send(ctx, bodies[:1], key())
		if err != nil {
			return 0, err
		}
		return s.report(id, 1)
	}
}

// batchKeyLength leaves room in a request for the largest body and a delay, and still holds 75 random bits.
const batchKeyLength = 15

// batch is a lineStore that sends as many lines as fit in a request. A batch whose outcome is unknown is sent again
// unchanged, with the same key.
func (s *sender) batch(ctx context.Context, bodies [][]byte, unsure bool) (int, error) {
	if s.key == "" {
		s.key = rand.Text()[:batchKeyLength]
	}
	count := s.fitting(bodies)
	first, err := s.send(ctx, bodies[:count], s.key)
	// The broker checks the key before the queue's own limits, so an error that names one shows that nothing is stored.
	if count > 1 && errors.Is(err, fitz.ErrQueueFull) && (!unsure || strings.Contains(err.Error(), "queue_")) {
		s.most, s.key = count/2, ""
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	s.most, s.key = min(2*s.most, bounds.QueueBatchMax), ""
	return s.report(first, count)
}

// fitting returns how many of the bodies go in one request, at least one.
func (s *sender) fitting(bodies [][]byte) int {
	const fixedFields, lengthField = 64, 4 // upper estimates for a request or an entry, and for a string
	options := fixedFields
	for name, value := range s.template.Headers {
		options += 2*lengthField + len(name) + len(value)
	}
	room := bounds.RecordValueMax - fixedFields - len(s.route)
	for i, body := range bodies {
		room -= options + len(body)
		if room < 0 || i == s.most {
			return max(i, 1)
		}
	}
	return len(bodies)
}

// send stores the bodies and returns the first ID. A lone body goes without a batch's overhead, which the largest one
// has no room for.
func (s *sender) send(ctx context.Context, bodies [][]byte, key string) (uint64, error) {
	e := s.template
	if len(bodies) == 1 {
		return s.queue.Send(ctx, s.route, bodies[0], &fitz.SendOptions{
			Delay: e.Delay, Headers: (*fitz.Headers)(&e.Headers), MaxAttempts: e.MaxAttempts, ExpiresAfter: e.ExpiresAfter, Key: key,
			Attachment: s.attachment,
		})
	}
	entries := make([]fitz.QueueEntry, len(bodies))
	for i, body := range bodies {
		entries[i] = e
		entries[i].Body = body
	}
	receipt, err := s.queue.SendMany(ctx, s.route, entries, &fitz.SendManyOptions{Key: key})
	return receipt.FirstID, err
}

// report counts stored messages, whose IDs are consecutive, and prints them with --json.
func (s *sender) report(first uint64, count int) (int, error) {
	s.sent += count
	for i := range uint64(count) {
		if err := s.done(messageObject(s.route, first+i)); err != nil {
			return count, err
		}
	}
	return count, nil
}
