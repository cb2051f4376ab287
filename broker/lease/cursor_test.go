package lease

import (
	"encoding/binary"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/dev/reference"
)

// Every row of the LC table (lease.md section 8.4), with its text out of the reference.
// AC-P05, AC-I08, AC-X01.
func TestCursorMisuseTable(t *testing.T) {
	type scene struct {
		h       *harness
		a, b, o *fakeSession // two of one family, one of another
		first   wire.LeaseListReply
	}
	// provoke returns who asks, with which selector and which cursor.
	provoke := map[string]func(*scene) (*fakeSession, string, wire.LeaseCursor){
		"LC-01": func(s *scene) (*fakeSession, string, wire.LeaseCursor) {
			// Of another lifetime as well: LC-01 is checked first.
			return s.a, "r1/a1/k1", wire.LeaseCursor{SnapshotID: 1, Offset: 5}
		},
		"LC-02": func(s *scene) (*fakeSession, string, wire.LeaseCursor) {
			return s.o, "**", wire.LeaseCursor{SnapshotID: s.first.Next.SnapshotID ^ 1<<40, Offset: 5}
		},
		"LC-03": func(s *scene) (*fakeSession, string, wire.LeaseCursor) {
			return s.a, "**", wire.LeaseCursor{SnapshotID: s.first.Next.SnapshotID + 1, Offset: 5}
		},
		"LC-04": func(s *scene) (*fakeSession, string, wire.LeaseCursor) { return s.o, "other/**", s.first.Next },
		"LC-05": func(s *scene) (*fakeSession, string, wire.LeaseCursor) { return s.b, "other/**", s.first.Next },
		"LC-06": func(s *scene) (*fakeSession, string, wire.LeaseCursor) {
			s.a.page("**", 500, &s.first)
			return s.a, "other/**", s.first.Next
		},
		"LC-07": func(s *scene) (*fakeSession, string, wire.LeaseCursor) {
			for range bounds.LeaseSnapshotsPerSessionMax - 1 {
				s.a.page("**", 5, nil)
			}
			s.h.clock.Advance(yield + 1)
			s.a.page("**", 5, nil)
			return s.a, "other/**", s.first.Next
		},
		"LC-08": func(s *scene) (*fakeSession, string, wire.LeaseCursor) {
			s.h.clock.Advance(bounds.LeaseSnapshotIdleMs*time.Millisecond + 1)
			return s.a, "other/**", s.first.Next
		},
		"LC-09": func(s *scene) (*fakeSession, string, wire.LeaseCursor) {
			// an equal match set, another text; the offset is wrong as well.
			return s.a, "*/**", wire.LeaseCursor{SnapshotID: s.first.Next.SnapshotID, Offset: 4}
		},
		"LC-10": func(s *scene) (*fakeSession, string, wire.LeaseCursor) {
			return s.a, "**", wire.LeaseCursor{SnapshotID: s.first.Next.SnapshotID, Offset: 4}
		},
		"LC-11": func(s *scene) (*fakeSession, string, wire.LeaseCursor) {
			return s.a, "**", wire.LeaseCursor{SnapshotID: s.first.Next.SnapshotID, Offset: 6}
		},
	}
	rows := reference.Rows(t, (*reference.Docs).CursorMisuses)
	if len(rows) != len(provoke) {
		t.Fatalf("%d rows in the reference, %d here", len(rows), len(provoke))
	}
	for _, row := range rows {
		t.Run(row.ID, func(t *testing.T) {
			h := newHarness(t)
			s := &scene{h: h, a: h.session("a"), b: h.session("b"), o: h.sessionIn("o", 2)}
			s.a.fill(3)
			s.first, _ = s.a.page("**", 5, nil)
			who, selector, cursor := provoke[row.ID](s)
			h.drain()
			who.listFrom(selector, 5, cursor)
			h.expect(fmt.Sprintf("%s: 410 5011 InvalidListCursor: %s", who.name, row.Reason))
			if got := testutil.ToFloat64(h.metrics.ListCursorMismatchesTotal.WithLabelValues(row.Reason)); got != 1 {
				t.Errorf("metric %v", got)
			}
		})
	}
}

// LC-03: an ending that was forgotten is unknown; lease_cursor_memory_max at the bound and one above it.
func TestCursorMemory(t *testing.T) {
	h := newHarness(t, func(l *bounds.Limits) { l.LeaseCursorMemoryMax = 3 })
	a := h.session("a")
	a.fill(2)
	var ended []wire.LeaseListReply
	for range 4 {
		first, _ := a.page("**", 5, nil)
		a.page("**", 500, &first)
		ended = append(ended, first)
	}
	for i, want := range []string{"unknown snapshot", "finished", "finished", "finished"} {
		if _, refused := a.page("**", 5, &ended[i]); refused != "5011 InvalidListCursor: "+want {
			t.Errorf("ending %d: %s, want %s", i, refused, want)
		}
	}
	if n := len(h.domain.snapshots.ended); n != 3 {
		t.Errorf("%d endings are remembered", n)
	}
}

// LC-04, LC-05: the reason of an ending is sent to its session only.
func TestCursorEndingIsPrivate(t *testing.T) {
	h := newHarness(t)
	a, b, o := h.session("a"), h.session("b"), h.sessionIn("o", 2)
	a.fill(2)
	first, _ := a.page("**", 5, nil)
	a.page("**", 500, &first)
	for s, want := range map[*fakeSession]string{a: "finished", b: "other session", o: "unknown snapshot"} {
		if _, refused := s.page("**", 5, &first); refused != "5011 InvalidListCursor: "+want {
			t.Errorf("%s is told %q, want %q", s.name, refused, want)
		}
	}
}

// LC-05: a snapshot of a session that was closed is remembered as that of another session.
// Clauses: W-35.
func TestCursorOfAClosedSession(t *testing.T) {
	h := newHarness(t)
	a, b := h.session("a"), h.session("b")
	a.fill(2)
	first, _ := a.page("**", 5, nil)
	a.close()
	if _, refused := b.page("**", 5, &first); refused != "5011 InvalidListCursor: other session" {
		t.Error(refused)
	}
	if n := len(h.domain.snapshots.kept); n != 0 {
		t.Errorf("L-65: %d snapshots are kept", n)
	}
}

// L-65: idle and age, at the bound and one above it, when the cursor is used and when it is not.
func TestSnapshotIdleAndAge(t *testing.T) {
	idle, age := bounds.LeaseSnapshotIdleMs*time.Millisecond, bounds.LeaseSnapshotAgeMs*time.Millisecond
	use := func(waits ...time.Duration) string {
		h := newHarness(t)
		a := h.session("a")
		a.fill(3)
		last, _ := a.page("**", 1, nil)
		for _, wait := range waits {
			h.clock.Advance(wait)
			next, refused := a.page("**", 1, &last)
			if refused != "" {
				return refused
			}
			last = next
		}
		return ""
	}
	const expired = "5011 InvalidListCursor: expired"
	for _, c := range []struct {
		name  string
		waits []time.Duration
		want  string
	}{
		{"idle at the bound", []time.Duration{idle}, ""},
		{"idle above it", []time.Duration{idle + 1}, expired},
		{"age at the bound", []time.Duration{age / 3, age / 3, age / 3}, ""},
		{"age above it", []time.Duration{age / 3, age / 3, age/3 + 1}, expired},
	} {
		if got := use(c.waits...); got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}

	h := newHarness(t)
	a := h.session("a")
	a.fill(3)
	a.page("**", 1, nil)
	h.clock.Advance(idle / 2)
	a.page("**", 1, nil)
	for _, c := range []struct {
		wait time.Duration
		want int
	}{{idle / 2, 2}, {1, 1}, {idle/2 - 1, 1}, {1, 0}} {
		h.clock.Advance(c.wait)
		if got := len(h.domain.snapshots.kept); got != c.want {
			t.Errorf("%d snapshots are kept, want %d", got, c.want)
		}
	}
	if _, ok := h.clock.Next(); ok && h.domain.snapshots.armed {
		t.Error("the sweeper is armed without a snapshot")
	}
}

// kept returns the counters of the ids of the kept snapshots.
func (h *harness) kept() []uint64 {
	var ids []uint64
	for id := range h.domain.snapshots.kept {
		ids = append(ids, id&(1<<counterBits-1))
	}
	slices.Sort(ids)
	return ids
}

// yield is how long a listing keeps its place after its last page.
const yield = bounds.LeaseSnapshotYieldMs * time.Millisecond

// L-67: a session at its number of snapshots is refused a new one, until the next page of one of its own was not asked for in time.
func TestSnapshotsPerSession(t *testing.T) {
	h := newHarness(t, func(l *bounds.Limits) { l.LeaseSnapshotsPerSessionMax = 2 })
	a, b := h.session("a"), h.session("b")
	a.fill(2)
	b.page("**", 1, nil)              // 1
	oldest, _ := a.page("**", 1, nil) // 2
	a.page("**", 1, nil)              // 3
	h.clock.Advance(1)
	a.page("**", 1, &oldest)
	h.clock.Advance(yield - 1)
	const refused = "5007 too many unfinished listings: lease_snapshots_per_session_max"
	if _, got := a.page("**", 1, nil); got != refused || !slices.Equal(h.kept(), []uint64{1, 2, 3}) {
		t.Errorf("all are read on: %q, kept %v", got, h.kept())
	}
	h.clock.Advance(1)
	if _, got := a.page("**", 1, nil); got != "" || !slices.Equal(h.kept(), []uint64{1, 2, 4}) {
		t.Errorf("one is not read on: %q, kept %v", got, h.kept())
	}
	if _, got := a.page("**", 1, nil); got != refused {
		t.Errorf("all are read on again: %q", got)
	}
	if reply, got := a.page("**", 500, nil); got != "" || len(reply.Items) != 8 {
		t.Errorf("a listing of one page: %d items, %q", len(reply.Items), got)
	}
	if got := testutil.ToFloat64(h.metrics.ListEvictionsTotal); got != 1 {
		t.Errorf("%v evictions", got)
	}
	if got := testutil.ToFloat64(h.metrics.ListRefusedTotal.WithLabelValues(boundSessionSnapshots)); got != 2 {
		t.Errorf("%v refused", got)
	}
}

// L-67: at the number of the broker the least recently used of all gives way, whoever reads it, and never one that is read on.
func TestSnapshotsOfTheBroker(t *testing.T) {
	h := newHarness(t, func(l *bounds.Limits) { l.LeaseSnapshotsMax = 3 })
	a, b, o := h.session("a"), h.session("b"), h.sessionIn("o", 2)
	a.fill(2)
	o.fill(2)
	first, _ := a.page("**", 1, nil) // 1
	h.clock.Advance(1)
	o.page("**", 1, nil) // 2
	h.clock.Advance(1)
	a.page("**", 1, nil) // 3
	a.page("**", 1, &first)
	h.clock.Advance(yield - 1)
	items := h.items()
	if _, got := b.page("**", 1, nil); got != "5007 too many unfinished listings: lease_snapshots_max" || h.items() != items {
		t.Errorf("all are read on: %q, %d items counted", got, h.items()-items)
	}
	h.clock.Advance(1)
	if _, got := b.page("**", 1, nil); got != "" || !slices.Equal(h.kept(), []uint64{1, 3, 4}) {
		t.Errorf("one is not read on: %q, kept %v", got, h.kept())
	}
	if got := testutil.ToFloat64(h.metrics.ListSnapshots); got != 3 {
		t.Errorf("gauge %v", got)
	}
}

// stopping is a session whose domain is stopped when it is asked for its number, which is when a cursor is looked up.
type stopping struct{ pageCatcher }

func (s *stopping) Number() uint64 {
	s.h.domain.Stop()
	return s.fakeSession.Number()
}

// E-12: a listing that goes on while the domain is stopped learns that the inventory is unavailable, and not that its cursor was bad.
func TestStopBesideAPage(t *testing.T) {
	h := newHarness(t)
	a := h.session("a")
	a.fill(2)
	first, _ := a.page("**", 1, nil)
	s := &stopping{pageCatcher{fakeSession: a}}
	h.table.Dispatch(s, peer.Call{Type: wire.TypeLeaseList}, encode(t, &wire.LeaseListRequest{Selector: "lease://**", Limit: 1, Cursor: first.Next, HasCursor: true}))
	if want := "5006 " + wire.TextInventoryUnavailable; s.refused != want {
		t.Errorf("refused with %q, want %q", s.refused, want)
	}
}

// reader reads a listing of known length page by page. It decodes the first page only, because all of them together are large.
type reader struct {
	*fakeSession
	next    wire.LeaseCursor
	refused string
}

func (r *reader) Reply(_ peer.Call, value []byte) bool {
	if r.next.SnapshotID == 0 {
		var page wire.LeaseListReplyView
		if err := page.DecodeValue(value); err != nil {
			r.h.Error(err)
		}
		r.next.SnapshotID = page.Next.SnapshotID
	}
	r.next.Offset += binary.BigEndian.Uint32(value[wire.LeaseListReplyCountOffset:])
	return true
}

func (r *reader) Refuse(_ peer.Call, code wire.Code, text string) bool {
	r.refused = fmt.Sprintf("%d %s", uint32(code), text)
	return true
}

// L-67: a thousand observers that begin at one moment read ten thousand leases to the end, with the default bounds, while leases come and go.
func TestListingsThatAreReadOnFinish(t *testing.T) {
	const sessions = 1000
	leases := 10_000
	if testing.Short() {
		leases = 1000 // two pages instead of twenty
	}
	p := populate(t, leases)
	var reading []*reader
	for range sessions {
		reading = append(reading, &reader{fakeSession: p.h.session("reader")})
	}
	finished, refused := 0, map[string]int{}
	for len(reading) > 0 { // a page for each, then the next one
		goesOn := reading[:0]
		for _, r := range reading {
			request := wire.LeaseListRequest{Selector: "lease://**", Limit: bounds.LeaseListPageMax, Cursor: r.next, HasCursor: r.next.Offset > 0}
			p.h.table.Dispatch(r, peer.Call{Type: wire.TypeLeaseList}, encode(t, &request))
			p.h.serve() // the first listing waits for its order
			switch {
			case r.refused != "":
				refused[r.refused]++
			case int(r.next.Offset) == leases:
				finished++
			default:
				goesOn = append(goesOn, r)
			}
		}
		reading = goesOn
		p.owners[0].release("realm-00/area-00/document-000000", populationOwner, 1)
		p.owners[0].acquire("realm-00/area-00/new", populationOwner, 3600, 0)
		p.h.clock.Advance(time.Second)
	}
	if finished != sessions || len(p.h.kept()) != 0 {
		t.Errorf("%d of %d listings finished, %d are left; refused: %v", finished, sessions, len(p.h.kept()), refused)
	}
}
