package view

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/failures"
	"github.com/fitzwire/fitz/broker/queue/internal/state"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/admindispatch"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// excerptBytes is how much of each body or result a search returns, because its answer is built in memory.
const excerptBytes = 200

// A cursor is one of these prefixes and the last ID that was examined. Records come last, so that a job that finishes
// during a search is not missed.
const amongJobs, amongRecords = "u", "f"

// scope is what a search examines.
type scope struct {
	jobs    []backlog.State
	records []wire.QueueJobState
}

var (
	running    = []backlog.State{backlog.Reserved, backlog.Settling}
	unfinished = append([]backlog.State{backlog.Ready, backlog.Delayed, backlog.Blocked, backlog.Suspended, backlog.Dead}, running...)
	finished   = []wire.QueueJobState{wire.QueueJobStateCompleted, wire.QueueJobStateCancelled}
)

// scopes has the values of the parameter state.
var scopes = map[string]scope{
	"":           {unfinished, finished},
	"all":        {unfinished, finished},
	"unfinished": {jobs: unfinished},
	"ready":      {jobs: []backlog.State{backlog.Ready}},
	"delayed":    {jobs: []backlog.State{backlog.Delayed}},
	"blocked":    {jobs: []backlog.State{backlog.Blocked, backlog.Suspended}},
	"suspended":  {jobs: []backlog.State{backlog.Suspended}},
	"running":    {jobs: running},
	"reserved":   {jobs: running},
	"dead":       {jobs: []backlog.State{backlog.Dead}},
	"finished":   {records: finished},
	"completed":  {records: []wire.QueueJobState{wire.QueueJobStateCompleted}},
	"cancelled":  {records: []wire.QueueJobState{wire.QueueJobStateCancelled}},
}

// count returns how many of a queue's jobs are in the scope, without its records. The queue may be nil.
func (s scope) count(q *backlog.Queue) (n uint64) {
	if q == nil {
		return 0
	}
	counts := q.Shown()
	for _, wanted := range s.jobs {
		n += counts[wanted]
	}
	return n
}

// search is one request.
type search struct {
	scope
	path          string
	text          needle
	after, before uint64 // the IDs to examine lie between them
	limit         uint64
	inRecords     bool   // the cursor is past the unfinished jobs
	last          uint64 // the ID that was examined last
	taken         uint64 // jobs that were taken from the index
	page          adminapi.QueueSearch
}

var errCursor = &admindispatch.Rejection{
	Status: 400, Code: "cursor.invalid", Err: errors.New("cursor must be the member next of the previous page"),
}

func newSearch(p *admindispatch.QueueSearch) (*search, error) {
	s := &search{
		scope: scopes[p.State], path: p.Route.Path(), text: needle(bytes.ToLower([]byte(p.Text))),
		after: p.After, before: math.MaxUint64, limit: uint64(pageSize(p.Limit)), last: p.After,
		page: adminapi.QueueSearch{Messages: []adminapi.QueueMessage{}, Finished: []adminapi.QueueJob{}},
	}
	if p.HasBefore {
		s.before = max(p.Before, 1) // IDs start at 1
	}
	if p.Cursor == "" {
		return s, nil
	}
	id, err := strconv.ParseUint(p.Cursor[1:], 10, 64)
	switch part := p.Cursor[:1]; {
	case err != nil || part != amongJobs && part != amongRecords:
		return nil, errCursor
	case part == amongJobs:
		s.last = max(s.after, id)
	default:
		s.inRecords, s.before = true, min(s.before, max(id, 1))
	}
	return s, nil
}

// QueueSearch examines one page of a queue's jobs and records, and returns those that contain a text in any case. It
// reads them without the family lock.
func (v Admin[F]) QueueSearch(ctx context.Context, p *admindispatch.QueueSearch) (adminapi.QueueSearch, error) {
	s, err := newSearch(p)
	if err != nil {
		return adminapi.QueueSearch{}, err
	}
	var family *state.Family
	examine := func(g glimpse) bool {
		s.examineJob(g)
		return ctx.Err() == nil
	}
	err = inBatches(ctx, v.View, p.Family, examine, func(f *state.Family) ([]glimpse, bool) {
		family = f
		return s.nextJobs(f)
	})
	if err != nil || family == nil || len(s.records) == 0 || s.page.Next != "" {
		return s.page, err
	}
	end, err := v.families.BeginListing(ctx)
	if err != nil {
		return s.page, err
	}
	defer end()
	err = s.examineRecords(ctx, family)
	return s.page, err
}

// DeadSearch is QueueSearch for dead letters.
func (v Admin[F]) DeadSearch(ctx context.Context, p *admindispatch.DeadSearch) (adminapi.DeadSearch, error) {
	page, err := v.QueueSearch(ctx, &admindispatch.QueueSearch{
		Family: p.Family, Route: p.Route, State: adminapi.QueueMessageStateDead, Text: p.Text, After: p.After, Limit: p.Limit,
	})
	return adminapi.DeadSearch{
		Messages: page.Messages, Examined: page.Examined, Total: page.Total, UnsearchedBodies: page.UnsearchedBodies,
		Next: strings.TrimPrefix(page.Next, amongJobs),
	}, err
}

// nextJobs returns the jobs in the scope from one slice of the index. The caller holds the lock.
func (s *search) nextJobs(f *state.Family) (slice []glimpse, more bool) {
	q := f.Jobs.Queue(s.path)
	inScope := s.count(q)
	s.page.Total = inScope
	if len(s.records) > 0 {
		s.page.Total += f.Records.Finished(s.path)
	}
	if s.inRecords || inScope == 0 || s.last == math.MaxUint64 {
		return nil, false
	}
	if slices.Equal(s.jobs, running) && s.taken >= inScope { // they lead what may be a long backlog
		return nil, false
	}
	table, seen := q.Jobs(), 0
	if slices.Equal(s.jobs, []backlog.State{backlog.Dead}) {
		table = q.DeadLetters()
	}
	table.Ascend(s.last+1, func(id uint64, j *backlog.Job) bool {
		if id >= s.before {
			return false
		}
		if slices.Contains(s.jobs, j.Shown().State()) {
			if s.taken == s.limit {
				s.page.Next = amongJobs + strconv.FormatUint(s.last, 10)
				return false
			}
			slice = append(slice, glimpseOf(f, j))
			s.taken++
		}
		s.last, seen = id, seen+1
		more = seen == bounds.StorageSliceMax
		return !more
	})
	return slice, more
}

func (s *search) examineJob(g glimpse) {
	s.page.Examined++
	c, listed := g.complete(excerptBytes)
	switch job := g.item; {
	case !listed:
	case s.text.is(job.ID) || s.text.inContent(c.Headers, c.Body) ||
		s.text.in(job.LastError, job.Causes, job.Group, job.Unique, job.AwaitedStep):
		job.ErrorPattern = errorPattern(withCauses(job.LastError, job.Causes))
		s.page.Messages = append(s.page.Messages, job)
	case job.LargeBody:
		s.page.UnsearchedBodies++
	}
}

// examineRecords fills the rest of the page from the records of finished jobs.
func (s *search) examineRecords(ctx context.Context, f *state.Family) (failed error) {
	last := s.before
	err := f.Stored.List(ctx, s.path, s.before, func(r wire.QueueJobRecord) bool {
		if r.ID <= s.after {
			return false
		}
		if s.page.Examined == s.limit {
			s.page.Next = amongRecords + strconv.FormatUint(last, 10)
			return false
		}
		s.page.Examined++
		last = r.ID
		if slices.Contains(s.records, r.State) {
			failed = s.examineRecord(f, r)
		}
		return failed == nil
	})
	return cmp.Or(failed, err)
}

// examineRecord reads a job's history only if the record itself does not match.
func (s *search) examineRecord(f *state.Family, r wire.QueueJobRecord) (err error) {
	matches := s.text.is(strconv.FormatUint(r.ID, 10)) || s.text.in(r.LastError, r.Group, r.Unique)
	if !matches && r.HistoryKept {
		matches, err = s.historyMatches(f, r.ID)
	}
	if matches {
		s.page.Finished = append(s.page.Finished, adminJob(f, r, excerptBytes))
	}
	return unlessGone(err)
}

func (s *search) historyMatches(f *state.Family, id uint64) (bool, error) {
	kept, err := f.Stored.Kept(s.path, id)
	if err != nil {
		return false, err
	}
	c, err := kept.Content()
	if err != nil {
		return false, err
	}
	matches := s.text.inContent(c.Headers, c.Body) ||
		s.text.in(failures.LatestCauses(&f.Base, s.path, id, kept.History.Failures))
	if !matches && c.Files.Body.Present() {
		s.page.UnsearchedBodies++
	}
	return matches, nil
}

// needle is the text of a search, in lower case. Every job contains the empty one.
type needle []byte

func (n needle) is(id string) bool { return len(n) == 0 || string(n) == id }

func (n needle) in(texts ...string) bool {
	return slices.ContainsFunc(texts, func(text string) bool { return bytes.Contains(bytes.ToLower([]byte(text)), n) })
}

// inContent reports whether a job's headers or inline body contain the text.
func (n needle) inContent(headers []wire.QueueHeader, body []byte) bool {
	return slices.ContainsFunc(headers, func(h wire.QueueHeader) bool { return n.in(h.Key, h.Value) }) ||
		bytes.Contains(bytes.ToLower(body), n) || n.inEscapedJSON(body)
}

// inEscapedJSON reports whether a string of a JSON body contains the text. Many encoders escape all but ASCII.
func (n needle) inEscapedJSON(body []byte) bool {
	if bytes.IndexByte(body, '\\') < 0 {
		return false
	}
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.UseNumber() // so that no number is out of range
	for {
		token, err := decoder.Token()
		if err != nil {
			return false
		}
		if text, isString := token.(string); isString && n.in(text) {
			return true
		}
	}
}
