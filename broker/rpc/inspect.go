package rpc

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/pattern"
)

// Holdings is part of domain.Inspected.
func (d *Domain) Holdings(s peer.Session, h *domain.Holdings) {
	d.Look(s.Family(), func(f *family) {
		h.Workers = f.ListAs(adminapi.HoldingKindWorker, s, h)
		if p := f.parties[s.Number()]; p != nil {
			h.Calls, h.Calling = uint64(p.serving.Len()), uint64(p.calling.Len())
		}
	})
}

// Usage is part of domain.Inspected.
func (d *Domain) Usage(number uint32, use domain.Use) {
	d.Look(number, func(f *family) {
		use("rpc_family_bytes_max", f.index.bytes, d.limits.RPCFamilyBytesMax)
		f.Registrations.Usage(use)
	})
}

// loads has the rows of Routes by their pattern.
type loads map[string]*adminapi.RPCRoute

func (l loads) of(scheme, path string) *adminapi.RPCRoute {
	text := scheme + "://" + path
	if l[text] == nil {
		l[text] = &adminapi.RPCRoute{Pattern: text}
	}
	return l[text]
}

// Routes lists the served patterns that are contained in within, and the routes on which calls wait without a worker, by pattern.
func (d *Domain) Routes(ctx context.Context, number uint32, within pattern.Selector, yield func(adminapi.RPCRoute) bool) error {
	type registered struct {
		path            string
		credit, running uint32
	}
	rows := loads{}
	add := func(w registered) bool {
		row := rows.of(within.Scheme(), w.path)
		row.Workers++
		row.Credit += uint64(w.credit)
		row.Running += uint64(w.running)
		return true
	}
	err := domain.ListRegistrations(ctx, d.Families, number, within, add, func(f *family, r *domain.Registration) registered {
		w := f.index.workers[r.ID]
		return registered{r.Selector.Path(), w.credit, w.running}
	})
	if err != nil {
		return err
	}
	var lines []lineKey
	d.Look(number, func(f *family) { lines = slices.Collect(maps.Keys(f.lines)) })
	for _, key := range lines {
		d.Look(number, func(f *family) { f.countWaiting(f.lines[key], within, rows) })
	}
	for _, text := range slices.Sorted(maps.Keys(rows)) {
		if !yield(*rows[text]) {
			break
		}
	}
	return nil
}

// countWaiting adds the calls of a line, which may have ended, to the patterns that match its route.
func (f *family) countWaiting(l *line, within pattern.Selector, rows loads) {
	if l == nil {
		return
	}
	waited := f.domain.clock.Now().Sub(l.calls.Front().Value.(*call).came).Round(time.Millisecond).Seconds()
	count := func(path string) {
		row := rows.of(within.Scheme(), path)
		row.Waiting += uint64(l.calls.Len())
		row.OldestSeconds = max(row.OldestSeconds, waited)
	}
	f.match(l.route)
	defer clear(f.matched)
	if len(f.matched) == 0 && within.Matches(l.route) {
		count(l.route.Path())
	}
	for _, p := range f.matched {
		if within.Contains(p.entry.Selector) {
			count(p.entry.Selector.Path())
		}
	}
}
