package redis

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/fitzwire/fitz/tools/connect/internal/fields"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
	"github.com/fitzwire/fitz/tools/connect/internal/remote"
)

const (
	// reader is the consumer's name on every runner, so each finds the pending entries of the one before.
	reader = "runner"
	// sweepInterval is the time between two reads of the pending entries. The last read of a runner that has lost
	// its lease can add some at any time.
	sweepInterval = 5 * time.Second
	newEntries    = ">"
	// idHeader carries an entry's id, which starts with the time of its XADD in milliseconds.
	idHeader = "redis-id"
)

type sourceSpec struct {
	streamSpec
	owner kind.Owner
}

func readSource(f *fields.Map, o kind.Options) kind.SourceSpec {
	return sourceSpec{readStream(f, o), kind.ReadOwner(f)}
}

// For implements kind.Positioned.
func (spec sourceSpec) For(identity string) kind.SourceSpec {
	spec.owner.Identity = identity
	return spec
}

func (sourceSpec) Claim() kind.Proof {
	return kind.Proof{
		Delivery: kind.AtLeastOnce, Duplicates: kind.Suppressed,
		Assumes: "no entry is trimmed or deleted from the stream before it is read",
	}
}

type source struct {
	sourceSpec
	reads, acks, lags *connection  // one for each goroutine, because a read blocks its connection
	replies           *replyReader // of reads
	group             string
	held              remote.Held
	budget            *remote.Budget
	ledger            ledger
	unmarked          bool // the server has not let the source read or write the mark of its group

	cursor     string // newEntries, or the id after which a sweep continues
	nextSweep  time.Time
	nextSurvey time.Time
	unsurveyed bool // entries were read after the last survey

	// The reply to the last XREADGROUP, whose entries stay in the socket until there is room for them.
	unread   int
	sweeping bool
	complete bool            // no further entries were waiting
	skip     map[string]bool // the entries that were held before a sweep's read
}

func (spec sourceSpec) Open(ctx context.Context, e *kind.Endpoint) (_ kind.Source, err error) {
	s := &source{sourceSpec: spec, cursor: "0", budget: remote.NewBudget(spec.Options)}
	defer func() {
		if err != nil {
			s.Close()
		}
	}()
	for _, c := range []**connection{&s.reads, &s.acks, &s.lags} {
		if *c, err = connect(ctx, e); err != nil {
			return nil, err
		}
	}
	if err := s.join(ctx); err != nil {
		return nil, fmt.Errorf("stream %q: %w", s.stream, err)
	}
	s.replies = newReplyReader(s.reads.socket)
	defer remote.Interrupt(ctx, s.reads.socket)()
	if err := s.claim(); err != nil {
		return nil, fmt.Errorf("stream %q: %w", s.stream, cmp.Or(ctx.Err(), err))
	}
	if err := s.openLedger(); err != nil {
		return nil, fmt.Errorf("stream %q: %w", s.stream, cmp.Or(ctx.Err(), err))
	}
	return s, nil
}

// join finds the connector's group, or creates it and the stream. A recreated stream can repeat entry ids, and has no
// identity of its own. The group is deleted with its stream, so the random part of its name serves as one.
func (s *source) join(ctx context.Context) error {
	groups, err := s.groups(ctx)
	if err != nil && !redis.HasErrorPrefix(err, "no such key") {
		return err
	}
	prefix := "fitz-" + s.Name + ":"
	for _, group := range groups {
		if name, _ := group["name"].(string); strings.HasPrefix(name, prefix) {
			s.group = name
			return nil
		}
	}
	s.group = prefix + rand.Text()
	return s.reads.run(ctx, func(p redis.Pipeliner) { p.XGroupCreateMkStream(ctx, s.stream, s.group, "0") })
}

// groups returns the reply to XINFO GROUPS. The library's typed reply would report a lag of 0 where Redis has none.
func (s *source) groups(ctx context.Context) (groups []map[string]any, err error) {
	var info *redis.Cmd
	err = s.lags.run(ctx, func(p redis.Pipeliner) { info = p.Do(ctx, "xinfo", "groups", s.stream) })
	list, _ := info.Slice()
	return objects(list), err
}

func (s *source) Proof() kind.Proof {
	proof := s.Claim()
	if s.ledger.whyClosed != "" {
		proof.Assumes += "; such a gap is not reported, because " + s.ledger.whyClosed
	}
	if s.unmarked {
		proof.Assumes += "; no other tenant reads the stream under this name, because the group cannot be marked"
	}
	return proof
}

func (s *source) Receive(ctx context.Context, limit int) (batch []kind.Message, err error) {
	if err := s.budget.Wait(ctx); err != nil {
		return nil, err
	}
	defer remote.Interrupt(ctx, s.reads.socket)()
	for len(batch) == 0 && err == nil {
		switch {
		case s.unread > 0:
			batch, err = s.take(limit)
		case s.ledger.whyClosed == "" && time.Now().After(s.nextSurvey):
			s.nextSurvey, s.unsurveyed = time.Now().Add(surveyInterval), false
			batch, err = s.survey()
		default:
			err = s.read(limit)
		}
	}
	if err != nil {
		return nil, cmp.Or(ctx.Err(), err)
	}
	return batch, nil
}

// read asks for the entries at the cursor, and reads the reply up to the first of them.
func (s *source) read(limit int) (err error) {
	if s.sweeping && s.complete {
		s.cursor, s.nextSweep = newEntries, time.Now().Add(sweepInterval)
	}
	if s.cursor == newEntries && time.Now().After(s.nextSweep) {
		s.cursor = "0"
	}
	s.sweeping, s.skip = s.cursor != newEntries, nil
	if s.sweeping {
		s.skip = s.held.Snapshot() // before the read, which can return an entry that is acknowledged meanwhile
	}
	block := sweepInterval
	if s.unsurveyed {
		block = surveyInterval
	}
	s.unread, err = s.replies.startEntries("xreadgroup", "group", s.group, reader, "count", strconv.Itoa(limit),
		"block", strconv.FormatInt(block.Milliseconds(), 10), "streams", s.stream, s.cursor)
	s.complete = s.unread < limit
	return err
}

// take reads entries of the current reply, as far as the limit and the budget allow.
func (s *source) take(limit int) (batch []kind.Message, err error) {
	s.unsurveyed = true
	for s.unread > 0 && len(batch) < limit && !s.budget.Spent() {
		e, err := s.replies.entry(s.field)
		if err != nil {
			return nil, err
		}
		s.unread--
		if s.sweeping {
			s.cursor = e.id
		}
		if !s.skip[e.id] {
			m := s.convert(e)
			s.held.Add(e.id)
			s.budget.Hold(m)
			batch = append(batch, m)
		}
	}
	return batch, nil
}

func (s *source) convert(e entry) kind.Message {
	m := kind.Message{Topic: s.stream, Headers: e.others, Body: e.body, ID: s.group + "/" + e.id, Token: e.id}
	switch {
	case e.deleted:
		m.Problem = fmt.Errorf("the entry %s was deleted from the stream before it was stored in the queue", e.id)
	case e.body == nil && !s.Envelope:
		m.Problem = fmt.Errorf("the entry %s has no field %q", e.id, s.field)
		m.Body, _ = json.Marshal(e.others) // strings always encode; bytes that are not UTF-8 survive in the headers
	}
	if _, taken := m.Headers[idHeader]; !taken { // a field of that name comes from the stream where the entry began
		m.Headers[idHeader] = e.id
	}
	return m
}

func (s *source) Ack(ctx context.Context, batch []kind.Message) error {
	ids := make([]string, 0, len(batch))
	var lost gap
	for _, m := range batch {
		switch token := m.Token.(type) {
		case string:
			ids = append(ids, token)
		case gap:
			lost += token
		}
	}
	err := s.settle(ctx, ids, lost)
	for _, id := range ids {
		s.held.Remove(id)
	}
	s.budget.Release(batch)
	return err
}

func (s *source) Lag(ctx context.Context) (int64, error) {
	groups, err := s.groups(ctx)
	for _, group := range groups {
		pending, _ := group["pending"].(int64)
		if lag, known := group["lag"].(int64); known && group["name"] == s.group {
			return max(0, lag-s.ledger.falseLag.Load()) + pending, nil
		}
	}
	return kind.UnknownLag, err
}

func (s *source) Close() error {
	for _, c := range []*connection{s.reads, s.acks, s.lags} {
		if c != nil {
			c.close()
		}
	}
	return nil
}
