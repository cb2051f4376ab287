package stream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/internal/input"
)

// Rule is one entry of the setting stream_retention (S-34). A limit of 0 is none.
type Rule struct {
	Selector pattern.Selector
	Age      time.Duration
	Bytes    uint64
}

// ParseRule reads a selector and what it keeps, such as "age=7d bytes=1GB".
func ParseRule(selector, keeps string) (rule Rule, err error) {
	if rule.Selector, err = route.Stream.ParseSelector(selector); err != nil {
		return rule, err
	}
	for _, word := range ruleWords(keeps) {
		name, value, _ := strings.Cut(word, "=")
		switch name = strings.ToLower(strings.TrimSpace(name)); {
		case name == "age" && rule.Age == 0:
			if rule.Age, err = input.Duration(value); err != nil {
				return rule, fmt.Errorf("age %w", err)
			}
			if rule.Age < time.Second {
				return rule, fmt.Errorf("age %q is not a duration of at least 1s, such as 90m or 7d", value)
			}
		case name == "bytes" && rule.Bytes == 0:
			if rule.Bytes, err = ruleBytes(value); err != nil {
				return rule, fmt.Errorf("bytes %w", err)
			}
		default:
			return rule, fmt.Errorf("%q is not age=TIME or bytes=NUMBER, each at most once", word)
		}
	}
	if rule.Age == 0 && rule.Bytes == 0 {
		return rule, errors.New("the rule needs age=TIME, bytes=NUMBER or both")
	}
	return rule, nil
}

// ruleName matches the start of a NAME=VALUE in a rule.
var ruleName = regexp.MustCompile(`(?:^|[\s\p{Zs},]+)(\w+\s*=)`)

// ruleWords splits a rule before each name, so that a value can have spaces, as in "age=7 days".
func ruleWords(keeps string) []string {
	lines := ruleName.ReplaceAllString(strings.TrimSpace(keeps), "\n$1")
	return strings.FieldsFunc(lines, func(r rune) bool { return r == '\n' })
}

// ruleBytes reads a size of at least one byte. Leading zeros do not count.
func ruleBytes(value string) (uint64, error) {
	size, err := strconv.ParseInt(value, 10, 64)
	if err != nil {
		size, err = input.Size(value)
	}
	if err == nil && size < 1 {
		err = fmt.Errorf("%q is not a positive number", value)
	}
	return uint64(size), err
}

// String returns the rule as the setting has it.
func (r Rule) String() string {
	var keeps []string
	if r.Age > 0 {
		keeps = append(keeps, "age="+r.Age.String())
	}
	if r.Bytes > 0 {
		keeps = append(keeps, fmt.Sprint("bytes=", r.Bytes))
	}
	return r.Selector.Text() + "=" + strings.Join(keeps, " ")
}

// Rules are the setting stream_retention.
type Rules []Rule

// of returns the least age and the least bytes of the rules that match.
func (rules Rules) of(r pattern.Route) (least Rule) {
	for _, rule := range rules {
		if rule.Selector.Matches(r) {
			least.tighten(rule.Age, rule.Bytes)
		}
	}
	return least
}

// tighten lowers the limits of a rule to those that are given and stricter.
func (r *Rule) tighten(age time.Duration, bytes uint64) {
	if age > 0 && (r.Age == 0 || age < r.Age) {
		r.Age = age
	}
	if bytes > 0 && (r.Bytes == 0 || bytes < r.Bytes) {
		r.Bytes = bytes
	}
}

// excess returns the bytes of flushed records that a rule does not keep.
func (r *resource) excess(rule Rule) uint64 {
	if bytes := r.bytes - r.unflushed; rule.Bytes > 0 && bytes > rule.Bytes {
		return bytes - rule.Bytes
	}
	return 0
}

// plan puts a resource into the backlog, or files it under the second in which its first record expires. Whole seconds let one cut remove
// many records, and no reader sees those that wait for it (S-29).
func (f *family) plan(r *resource) {
	if r.inBacklog || r.corrupt {
		return
	}
	rule := f.rule(r.route)
	if r.hidden > 0 {
		f.enlist(r)
		return
	}
	if r.excess(rule) > 0 {
		f.enlistUnlessPaused(r)
		return
	}
	if rule.Age == 0 || r.first == r.readable {
		return
	}
	if _, future := f.domain.retentionTime(); r.oldestMs > future { // the cut finds a plausible time
		f.enlistUnlessPaused(r)
		return
	}
	f.expireAt(r, time.UnixMilli(int64(r.oldestMs)).Add(rule.Age).Add(time.Second-1).Unix())
}

// enlistUnlessPaused leaves a resource overdue while retention is paused, so that it is cut afterwards.
func (f *family) enlistUnlessPaused(r *resource) {
	if f.domain.RetentionPaused() {
		f.expireAt(r, 1)
	} else {
		f.enlist(r)
	}
}

// expireAt files a resource under a Unix second.
func (f *family) expireAt(r *resource, expiry int64) {
	if expiry != r.expiry {
		f.aging.Delete(r)
		r.expiry, f.lookAt = expiry, 0
		f.aging.Set(r)
	}
}

func expiresFirst(a, b *resource) bool {
	return a.expiry < b.expiry || a.expiry == b.expiry && a.route.Path() < b.route.Path()
}

func (f *family) enlist(r *resource) {
	f.aging.Delete(r)
	r.expiry, r.inBacklog = 0, true
	f.backlog.Push(r)
	f.classify(r)
}

// stepNoticedAfter is the longest time for which a family trusts that the time of day has not stepped.
const stepNoticedAfter = time.Minute

// pauseNoticedAfter is how often a family asks whether retention is still paused.
const pauseNoticedAfter = time.Second

// age moves a slice of the resources with expired records into the backlog.
func (f *family) age(now clock.Instant) {
	f.lookAt = clock.Never
	if f.aging.Len() > 0 && f.domain.RetentionPaused() {
		f.lookAt = now.Add(pauseNoticedAfter)
		return
	}
	wall, _ := f.domain.retentionTime()
	for n := 0; f.aging.Len() > 0; n++ {
		r, _ := f.aging.Min()
		if wait := time.Unix(r.expiry, 0).Sub(wall); wait > 0 || n == bounds.StorageSliceMax {
			f.lookAt = now.Add(min(max(wait, 0), stepNoticedAfter))
			return
		}
		f.enlist(r)
	}
}

// mayCut reports whether retention has something to remove, and is not too far ahead of the disk.
func (f *family) mayCut() bool { return f.backlog.Len() > 0 && f.cutting < cutBytesMax }

// retain begins the next cut of retention, when stream_retention_bytes_per_sec allows it.
func (f *family) retain(now clock.Instant) {
	if !f.mayCut() || f.cutAt > now {
		return
	}
	r := *f.backlog.First()
	c := &cut{resource: r, from: r.first, end: r.readable, horizon: f.horizon(r.route), excess: r.excess(f.ruleInForce(r.route))}
	c.axis, c.before = inResource, r.hidden
	f.cutAt = clock.Never
	f.Then(func() {
		c.read(f)
		f.Do(func() { f.retained(c, now) })
	})
}

// retained applies a cut of retention, and charges it to the budget.
func (f *family) retained(c *cut, began clock.Instant) {
	r := f.backlog.Pop()
	work := c.rowBytes + (c.to-c.from+1)*uint64(store.Overhead+len(r.route.Path()))
	f.cutAt = began.Add(time.Duration(work) * time.Second / time.Duration(f.Limits.StreamRetentionBytesPerSec))
	f.cutting += work
	var finished uint64 // the deletion whose last records this cut removes
	f.apply(c, func() {
		f.cutting -= work
		f.hidden.CompareAndDelete(r.route.Path(), finished)
	})
	if r.hidden <= r.first {
		finished, r.hidden = r.hidden, 0
	}
	r.corrupt = c.corrupt != nil
	if r.inBacklog = c.more && !r.corrupt; r.inBacklog {
		f.backlog.Push(r)
	}
	f.plan(r)
	f.review(r)
}

// cut removes records from the front of a resource: those in front of an offset or a time, and enough for a number of bytes.
type cut struct {
	resource       *resource
	from, end      uint64 // offsets that it may remove
	axis           axis   // of before
	before, excess uint64
	horizon        horizon

	to, bytes, oldestMs uint64 // what read has found
	rowBytes            uint64 // bytes without the files, which cost nothing to read or delete
	more                bool   // the slice has ended before the cut
	corrupt             error  // that has ended it
	batch               store.Batch
}

// cutBytesMax bounds the bytes that one slice of a cut reads.
const cutBytesMax = bounds.StreamBatchBytesMax

// rangeFrom is the number of records from which they are removed as a range. That frees the disk sooner, but many ranges slow down reads.
const rangeFrom = 64

// read finds one slice of the cut, without the lock.
func (c *cut) read(f *family) {
	r := c.resource
	c.to = c.from
	stays := false
	var dated, datedMs uint64 // undated records before this offset age from that time
	for key, rec := range f.records(r.key(f, c.from), r.key(f, c.end), &c.corrupt) {
		at := rec.offsets(key)
		c.oldestMs = c.horizon.agesFrom(rec)
		goes := at[c.axis] < c.before || c.horizon.hides(rec) || c.bytes < c.excess
		if c.horizon.undated(rec) {
			if at[inResource] >= dated {
				dated, datedMs = c.nextDated(f, at[inResource])
			}
			c.oldestMs = datedMs
			goes = goes || dated < c.end && datedMs < c.horizon.expired
		}
		if c.more = goes && (c.to-c.from >= bounds.StorageSliceMax || c.rowBytes >= cutBytesMax); c.more || !goes {
			stays = true
			break
		}
		c.to, c.bytes, c.rowBytes = at[inResource]+1, c.bytes+rec.sizeWithFiles(), c.rowBytes+rec.size()
		if rec.hasFiles() {
			f.Store.DeleteFiles(&c.batch, r.key(f, at[inResource]))
		}
		for a := range inResource * axis(rec[endsCommit]) {
			c.batch.Delete(reference{last: at, path: r.route.Path()}.key(f.Number, a))
		}
	}
	if !stays && c.corrupt == nil && c.to < c.end && c.passesGap(f) {
		c.to = c.end
	}
	if c.to-c.from >= rangeFrom {
		c.batch.DeleteRange(r.key(f, c.from), r.key(f, c.to))
		return
	}
	for offset := c.from; offset < c.to; offset++ {
		c.batch.DeleteSized(r.key(f, offset), headerSize+int(c.rowBytes/(c.to-c.from)))
	}
}

// passesGap reports whether the offsets at the end of the cut, which have no records, were lost in a salvage. Otherwise another cut has
// removed them.
func (c *cut) passesGap(f *family) bool {
	var gapsBefore uint64
	gapsBefore, c.corrupt = f.gapsBefore(c.resource.route.Path())
	return c.end <= gapsBefore
}

// apply removes what read has found. done runs in a later turn, when that is written. If another cut has come between, nothing is removed
// and the cut has more to do.
func (f *family) apply(c *cut, done func()) {
	switch r := c.resource; {
	case r.first != c.from:
		c.to, c.bytes, c.more, c.batch = c.from, 0, true, nil
	case c.from < c.end:
		r.first, r.bytes, r.oldestMs = c.to, r.bytes-c.bytes, c.oldestMs
		r.deletedBytes -= min(r.deletedBytes, c.bytes)
		f.domain.metrics.RemovedTotal.Add(float64(c.to - c.from))
		if len(c.batch) > 0 {
			r.save(f, &c.batch)
		}
		f.classify(r) // no eviction: its tombstone must follow this batch
	}
	f.Submit(c.batch, store.Buffered, done)
}

// Drop removes the flushed records in front of an offset or a time from the resources that match, for the admin interface. The offset is on
// the axis of the selector (S-20), so that the position of a consumer removes nothing that it has not read. With dry it only counts.
func (d *Domain) Drop(ctx context.Context, number uint32, sel pattern.Selector, offset uint64, at time.Time, dry bool) (total adminapi.Changed, err error) {
	var corrupt error // the other resources are served
	each := func(r *resource) bool {
		f := d.Find(number).Family
		for from, more := uint64(0), true; more && ctx.Err() == nil; {
			_, future := d.retentionTime()
			c := &cut{resource: r, axis: axisFor(sel), before: offset, horizon: horizon{unixMs(at), future}}
			f.Do(func() { c.from, c.end = max(from, r.first), r.readable })
			if c.read(f); !dry {
				written := make(chan struct{})
				f.Do(func() { f.apply(c, func() { close(written) }) })
				if d.Store.Await(written) != nil {
					return false // the last Flush reports it
				}
			}
			total.Count, total.Bytes, from, more = total.Count+c.to-c.from, total.Bytes+c.bytes, c.to, c.more
			corrupt = cmp.Or(corrupt, c.corrupt)
		}
		return true
	}
	if err := d.Available(store.Removing); err != nil {
		return total, err
	}
	if err := d.Store.Flush(); err != nil { // what was answered before counts
		return total, err
	}
	err = domain.ListTable(ctx, d.Durable, number, each, resourcesOf, func(r *resource) (*resource, bool) { return r, r.exists() && sel.Matches(r.route) })
	return total, cmp.Or(d.Store.Flush(), err, corrupt)
}
