package stream

import (
	"bytes"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/metrics"
)

// image is the content of a store, which is written by hand.
type image struct{ store.Batch }

func recordKey(path string, offset uint64) []byte { return store.StreamRecords.At(1, path, offset) }

func (m *image) record(path string, at offsets, ms uint64, ends byte) {
	rec := newRecord(nil, nil, []byte("b"), store.Files{})
	rec.stamp(at, ms, ms)
	rec[endsCommit] = ends
	m.Set(recordKey(path, at[inResource]), rec)
}

func (m *image) references(c reference) {
	for a := range inResource {
		m.Set(c.key(1, a), c.encode())
	}
}

func (m *image) head(path string, h head) { m.Set(store.StreamHeads.Key(1, path, nil), h.encode()) }

// The whole image has, in this order, the records 0 to 2 of x, 0 of y, 3 and 4 of x, and 0 of z. Record 0 of x and that of z are removed.
const x, y, z = "r/a/x", "r/a/y", "r/b/z"

var (
	firstOfX  = reference{last: offsets{2, 2, 2, 2}, count: 3, path: x}
	onlyOfY   = reference{last: offsets{3, 3, 3, 0}, count: 1, path: y}
	secondOfX = reference{last: offsets{5, 5, 5, 4}, count: 2, path: x}
	headOfX   = head{next: offsets{6, 6, 6, 5}, first: 1, bytes: 4, oldestMs: 10, newestMs: 20}
)

func whole() *image {
	m := &image{}
	m.record(x, offsets{1, 1, 1, 1}, 10, 0)
	m.record(x, firstOfX.last, 10, 1)
	m.record(y, onlyOfY.last, 10, 1)
	m.record(x, offsets{4, 4, 4, 3}, 20, 0)
	m.record(x, secondOfX.last, 20, 1)
	for _, c := range []reference{firstOfX, onlyOfY, secondOfX} {
		m.references(c)
	}
	m.head(x, headOfX)
	m.head(y, head{next: offsets{4, 4, 4, 1}, bytes: 1, oldestMs: 10, newestMs: 10})
	m.head(z, head{next: offsets{7, 7, 1, 1}, first: 1})
	return m
}

// check does what fitzd check does.
func (m *image) check() (string, error) {
	limits, registry, now := bounds.Default(), prometheus.NewRegistry(), clock.NewManual(time.Time{})
	engine := store.Memory(1 << 20)
	if err := engine.Apply([]store.Batch{m.Batch}, true); err != nil {
		return "", err
	}
	s := store.New(&limits, now, metrics.NewStorage(registry), func(err error) { panic(err) })
	defer s.Close()
	d := New(domain.NewEnv(&limits, now, s, slog.Default()), metrics.NewStream(registry), nil, "auto")
	if err := s.Open(engine, d); err != nil {
		return "", err
	}
	return d.Check()
}

// S-18: the check names the entry that is damaged.
func TestCheckFindsDamage(t *testing.T) {
	if summary, err := whole().check(); summary != "stream: 5 records in 3 resources" || err != nil {
		t.Fatal(summary, err)
	}
	headKey := func(path string) []byte { return store.StreamHeads.Key(1, path, nil) }
	scopeKey := func(name string) []byte { return store.StreamCommits.Key(1, name, nil) }
	wrongHead := func(change func(*head)) func(*image) {
		h := headOfX
		change(&h)
		return func(m *image) { m.head(x, h) }
	}
	stray := func(c reference, a axis) func(*image) { return func(m *image) { m.Set(c.key(1, a), c.encode()) } }
	ofRemoved, intoCommit := reference{offsets{6, 6, 0, 0}, 1, z}, reference{offsets{4, 4, 4, 3}, 1, x}
	for name, c := range map[string]struct {
		damage func(*image)
		key    []byte
	}{
		"first record missing":  {func(m *image) { m.Delete(recordKey(x, 1)) }, recordKey(x, 1)},
		"middle record missing": {func(m *image) { m.Delete(recordKey(x, 3)) }, recordKey(x, 3)},
		"last record missing":   {func(m *image) { m.Delete(recordKey(x, 4)) }, recordKey(x, 4)},
		"only record missing":   {func(m *image) { m.Delete(recordKey(y, 0)) }, recordKey(y, 0)},
		"record cut":            {func(m *image) { m.Set(recordKey(x, 3), make([]byte, headerSize-1)) }, recordKey(x, 3)},
		"record before first":   {func(m *image) { m.record(x, offsets{}, 10, 0) }, recordKey(x, 0)},
		"record behind next":    {func(m *image) { m.record(x, offsets{7, 7, 6, 5}, 20, 1) }, recordKey(x, 5)},
		"time goes back":        {func(m *image) { m.record(x, offsets{4, 4, 4, 3}, 9, 0) }, recordKey(x, 3)},
		"gap in a commit":       {func(m *image) { m.record(x, offsets{4, 4, 3, 3}, 20, 0) }, recordKey(x, 4)},
		"order of commits":      {func(m *image) { m.record(x, offsets{4, 4, 2, 3}, 20, 0) }, recordKey(x, 3)},
		"commit without end":    {func(m *image) { m.record(x, secondOfX.last, 20, 0) }, headKey(x)},

		"global reference missing": {func(m *image) { m.Delete(onlyOfY.key(1, global)) }, onlyOfY.key(1, global)},
		"realm reference missing":  {func(m *image) { m.Delete(firstOfX.key(1, inRealm)) }, firstOfX.key(1, inRealm)},
		"area reference missing":   {func(m *image) { m.Delete(secondOfX.key(1, inArea)) }, secondOfX.key(1, inArea)},
		"reference too short":      {stray(reference{secondOfX.last, 1, x}, inArea), secondOfX.key(1, inArea)},
		"reference too long":       {stray(reference{secondOfX.last, 3, x}, inArea), secondOfX.key(1, inArea)},
		"reference before 0":       {stray(reference{firstOfX.last, 4, x}, inArea), firstOfX.key(1, inArea)},
		"reference to the removed": {stray(ofRemoved, inRealm), ofRemoved.key(1, inRealm)},
		"reference into a commit":  {stray(intoCommit, global), intoCommit.key(1, global)},
		"reference in another area": {
			func(m *image) { m.Set(store.StreamCommits.At(1, "r/b", 3), onlyOfY.encode()) }, store.StreamCommits.At(1, "r/b", 3),
		},
		"reference at another offset": {
			func(m *image) { m.Set(store.StreamCommits.At(1, "r", 6), onlyOfY.encode()) }, store.StreamCommits.At(1, "r", 6),
		},

		"gap in an area":    {func(m *image) { m.head(z, head{next: offsets{7, 7, 2, 1}, first: 1}) }, scopeKey("r/b")},
		"gap in a realm":    {func(m *image) { m.head(z, head{next: offsets{7, 8, 1, 1}, first: 1}) }, scopeKey("r")},
		"offset used twice": {func(m *image) { m.head(z, head{next: offsets{7, 6, 1, 1}, first: 1}) }, scopeKey("r")},

		"head with other bytes": {wrongHead(func(h *head) { h.bytes++ }), headKey(x)},
		"head with other next":  {wrongHead(func(h *head) { h.next[inArea]++ }), headKey(x)},
		"head too far":          {wrongHead(func(h *head) { h.next[inResource]++ }), recordKey(x, 5)},
		"head with other first": {wrongHead(func(h *head) { h.first-- }), recordKey(x, 0)},
		"head behind its end":   {wrongHead(func(h *head) { h.first = 6 }), headKey(x)},
		"head too young":        {wrongHead(func(h *head) { h.oldestMs++ }), recordKey(x, 1)},
		"head with other time":  {wrongHead(func(h *head) { h.newestMs++ }), headKey(x)},
		"head without offsets":  {func(m *image) { m.head("s/a/x", head{}) }, headKey("s/a/x")},
		"head without a route":  {func(m *image) { m.head("r/*/x", headOfX) }, headKey("r/*/x")},
	} {
		m := whole()
		c.damage(m)
		if _, err := m.check(); fmt.Sprint(err) != store.Damage(c.key).Error() {
			t.Errorf("%s: %v; want %q", name, err, c.key)
		}
	}
}

// S-18: nothing can be left out, and no reference can change, without a finding. The exception is the head of a resource without records
// that was the last to be written: without it the store is what it was before.
func TestCheckNeedsEveryPair(t *testing.T) {
	for i, op := range whole().Batch {
		m := &image{slices.Delete(whole().Batch, i, i+1)}
		if _, err := m.check(); err == nil && !bytes.Contains(op.Key, []byte(z)) {
			t.Errorf("nothing is found without %q", op.Key)
		}
		if store.Table(op.Key[0]) != store.StreamCommits {
			continue
		}
		for at := range op.Value {
			m = whole()
			m.Batch[i].Value[at] ^= 0x10
			if _, err := m.check(); err == nil || !strings.Contains(err.Error(), "fitzd restore") {
				t.Errorf("byte %d of %q: %v", at, op.Key, err)
			}
		}
	}
}
