package queue

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/arg"
	"github.com/fitzwire/fitz/tools/internal/cli/jobflags"
	"github.com/fitzwire/fitz/tools/internal/cli/payload"
)

type sendCmd struct {
	Route       string            `arg:"" help:"queue://realm/area/resource"`
	Bodies      payload.BodyFlags `embed:""`
	Key         arg.Bytes         `placeholder:"KEY" help:"Idempotency key: sending it again within queue_key_ms stores nothing. With --lines, line N has the key KEY/N."`
	KeyLifetime time.Duration     `name:"key-lifetime" placeholder:"DURATION" help:"Remember --key for this long if that exceeds queue_key_ms, in whole seconds."`
	Entry       jobflags.Entry    `embed:""`
	Child       jobflags.Child    `embed:""`
}

// Help is the long help text.
func (*sendCmd) Help() string {
	return `The exit code is 0 when the messages are on the broker's disk. --json prints their ids.

If --key was already used, or an unfinished job has the key of --unique, the exit code is 0 too. Standard error reports
the duplicate, and --json prints the original's ID with "duplicate": true. The original may be this command's own send
before a lost connection. In a command of "fitz queue work", a duplicate of the command's own job fails with job.own_key:
send a successor with --replace. Delays and expiries are rounded up to milliseconds.

` + payload.LinesHelp + ` Every line gets the same options, and messages keep the order of the lines. Lines that arrive
together are stored together, unless --key is given. A line that was in flight when the connection dropped is not stored
twice, if the broker is back within queue_key_ms (2 minutes).

With --parent, all lines form one step: up to 1024 (queue_batch_max) are stored together when the input ends, or none is.
An empty input makes a step that is done. If the step exists, the send is a duplicate, and --json prints the step's jobs.
--parent needs consume permission on the parent's queue.`
}

// Run sends messages.
func (c *sendCmd) Run(a *cli.App) error {
	if err := arg.CheckRoute(&route.Queue, c.Route); err != nil {
		return err
	}
	template, err := c.template(a)
	if err != nil {
		return err
	}
	if c.Child != (jobflags.Child{}) {
		return c.sendChildren(a, template)
	}
	return c.Bodies.Store(a, c.Route, func(client *fitz.Client, attachment *fitz.Attachment) payload.LineStore {
		s := &sender{
			App: a, queue: client.Queue(), route: c.Route, template: template, attachment: attachment,
			keyLifetime: c.KeyLifetime, most: bounds.QueueBatchMax,
		}
		switch {
		case c.Bodies.Lines && !c.Key.Given:
			return s.batch
		case c.Bodies.Lines:
			return s.single(func() string { return fmt.Sprintf("%s/%d", c.key(), s.sent+1) })
		case c.Key.Given:
			return s.single(c.key)
		}
		return s.single(func() string { return "" })
	})
}

// key returns --key. One that is not UTF-8, such as an old file's name, is quoted, so that different keys stay different.
func (c *sendCmd) key() string {
	if utf8.ValidString(c.Key.Value) {
		return c.Key.Value
	}
	return strconv.Quote(c.Key.Value)
}

// template checks the flags and returns the options of every message.
func (c *sendCmd) template(a *cli.App) (e fitz.QueueEntry, err error) {
	if c.Key.Given && c.Key.Value == "" { // an unset shell variable must not turn the protection off
		return e, cli.Usage("--key must not be empty")
	}
	if err := arg.CheckSeconds("--key-lifetime", c.KeyLifetime, 0, bounds.QueueKeyLifetimeSecsMax*time.Second); err != nil {
		return e, err
	}
	if c.KeyLifetime > 0 && !c.Key.Given {
		return e, cli.Usage("--key-lifetime needs --key")
	}
	return c.Entry.QueueEntry(a.Given)
}

// sender stores bodies in one queue.
type sender struct {
	*cli.App
	queue      *fitz.QueueClient
	route      string
	template   fitz.QueueEntry
	attachment *fitz.Attachment // of a lone body
	sent       int

	keyLifetime time.Duration // of --key

	parent       *fitz.QueueParent
	allowFailure bool

	most int    // lines in one batch
	key  string // of the batch in flight, until the broker has answered it
}

// single returns a payload.LineStore that sends one body per request.
func (s *sender) single(key func() string) payload.LineStore {
	return func(ctx context.Context, bodies [][]byte, _ bool) (int, error) {
		receipt, err := s.send(ctx, bodies[:1], key())
		if err != nil {
			return 0, err
		}
		if receipt.Duplicate && len(receipt.Duplicates) == 0 {
			s.Note("duplicate: the key %q was already used%s, so nothing new is stored", key(), s.orUnique())
		}
		return s.report(receipt, 1)
	}
}

// batchKeyLength leaves room in a request for the largest body and a delay, and still holds 75 random bits.
const batchKeyLength = 15

// batch is a payload.LineStore that sends as many lines as fit in a request. A batch whose outcome is unknown is sent again
// unchanged, with the same key.
func (s *sender) batch(ctx context.Context, bodies [][]byte, unsure bool) (int, error) {
	if s.key == "" {
		s.key = rand.Text()[:batchKeyLength]
	}
	count := s.fitting(bodies)
	receipt, err := s.send(ctx, bodies[:count], s.key)
	unsure = unsure || fitz.OutcomeOf(err) == fitz.OutcomeUnknown // the SDK may have resent it
	if count > 1 && errors.Is(err, fitz.ErrQueueFull) && (!unsure || namesQueueLimit(err)) {
		s.most, s.key = count/2, ""
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	s.most, s.key = min(2*s.most, bounds.QueueBatchMax), ""
	receipt.Duplicate = false // the key is this command's own, so the batch was only resent
	return s.report(receipt, count)
}

// namesQueueLimit reports whether the broker's message starts with a limit of queues. The broker checks those
// after the key, so such an error shows that nothing is stored.
func namesQueueLimit(err error) bool {
	var rejection *fitz.Error
	return errors.As(err, &rejection) && strings.HasPrefix(rejection.Text, "queue_")
}

// budget returns the room for entries in one request, and what each takes apart from its body.
func (s *sender) budget() (room, options int) {
	const fixedFields, lengthField = 96, 4 // upper estimates for a request or an entry, and for a string
	options = fixedFields + len(s.template.Group) + len(s.template.Unique)
	for name, value := range s.template.Headers {
		options += 2*lengthField + len(name) + len(value)
	}
	return bounds.RecordValueMax - fixedFields - len(s.route), options
}

// fitting returns how many of the bodies go in one request, at least one.
func (s *sender) fitting(bodies [][]byte) int {
	room, options := s.budget()
	for i, body := range bodies {
		room -= options + len(body)
		if room < 0 || i == s.most {
			return max(i, 1)
		}
	}
	return len(bodies)
}

// batchable reports whether a lone body is stored the same way when it is sent as a batch. A batch takes no attachment,
// and its overhead would turn the largest inline bodies into files, which workers without the capability transfer do not get.
func (s *sender) batchable(body []byte, key string) bool {
	room, options := s.budget()
	return s.attachment == nil && (len(body)+len(key)+options <= room || len(body) > bounds.RecordValueMax)
}

// send stores the bodies. A lone body with a key goes as a batch if it can, because only that reply
// tells a used key from a taken unique key.
func (s *sender) send(ctx context.Context, bodies [][]byte, key string) (fitz.QueueBatchSubmission, error) {
	if len(bodies) == 1 && (key == "" || !s.batchable(bodies[0], key)) {
		return s.sendAlone(ctx, bodies[0], key)
	}
	entries := make([]fitz.QueueEntry, len(bodies))
	for i, body := range bodies {
		entries[i] = s.template
		entries[i].Body = body
	}
	if s.template.Unique != "" {
		return s.queue.SubmitMany(ctx, s.route, entries,
			&fitz.QueueSubmitManyOptions{Key: key, KeyLifetime: s.keyLifetime})
	}
	receipt, err := s.queue.SendMany(ctx, s.route, entries, &fitz.SendManyOptions{
		Key: key, KeyLifetime: s.keyLifetime, Parent: s.parent, AllowFailure: s.allowFailure,
	})
	return fitz.QueueBatchSubmission{FirstID: receipt.FirstID, Duplicate: receipt.Duplicate}, err
}

// sendAlone stores one body without a batch.
func (s *sender) sendAlone(ctx context.Context, body []byte, key string) (r fitz.QueueBatchSubmission, err error) {
	e := s.template
	one, err := s.queue.Submit(ctx, s.route, body, &fitz.QueueSubmitOptions{
		Delay: e.Delay, RunAt: e.RunAt, Headers: e.Headers, MaxAttempts: e.MaxAttempts, ExpiresAfter: e.ExpiresAfter,
		Priority: e.Priority, Group: e.Group, Unique: e.Unique, Replace: e.Replace, KeepFinished: e.KeepFinished,
		Key: key, KeyLifetime: s.keyLifetime, Attachment: s.attachment, DefaultKeepFinished: e.DefaultKeepFinished,
		Parent: s.parent, AllowFailure: s.allowFailure,
	})
	if one.Duplicate && key == "" {
		r.Duplicates = []fitz.QueueDuplicate{{MessageID: one.MessageID}}
	}
	r.FirstID, r.Duplicate = one.MessageID, one.Duplicate
	return r, err
}

// orUnique names the other possible cause of a duplicate, which the reply to a lone body does not
// tell apart.
func (s *sender) orUnique() string {
	if s.template.Unique == "" {
		return ""
	}
	return fmt.Sprintf(", or an unfinished job has the unique key %q", s.template.Unique)
}

// report counts the messages of a request, whose IDs are consecutive but for duplicates, and prints
// them with --json.
func (s *sender) report(receipt fitz.QueueBatchSubmission, count int) (int, error) {
	s.sent += count
	originals := map[uint64]uint64{}
	for _, d := range receipt.Duplicates {
		originals[uint64(d.Entry)] = d.MessageID
	}
	for i := range uint64(count) {
		id, taken := originals[i]
		if !taken {
			id = receipt.FirstID + i
		}
		if taken || receipt.Duplicate {
			key := jobflags.UniqueKey{Queue: s.route, Name: s.template.Unique}
			if err := jobflags.CheckOwnKey(s.App, key, jobflags.KeyOwner{ID: id}); err != nil {
				return int(i), err
			}
		}
		if taken {
			s.Note("duplicate: job %d has the unique key %q and is unfinished, so nothing new is stored", id,
				s.template.Unique)
		}
		object := messageObject(s.route, id)
		if taken || receipt.Duplicate {
			object["duplicate"] = true
		}
		if err := s.PrintDone(object); err != nil {
			return count, err
		}
	}
	return count, nil
}
