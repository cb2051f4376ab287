package main

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// A pager reads one listing after the other, and verifies the length of each.
type pager struct {
	*fitzConn
	query      wire.LeaseListRequest
	page       wire.LeaseListReplyView
	have, want int
}

func (b *bench) newPager(s *server, selector string, want int) (*pager, error) {
	c, err := b.dialFitz(s)
	return &pager{fitzConn: c, query: wire.LeaseListRequest{Selector: selector, Limit: pageSize}, want: want}, err
}

func (p *pager) turn() error {
	if !p.query.HasCursor {
		p.have = 0
	}
	value, err := p.call(wire.TypeLeaseList, &p.query)
	if err == nil {
		err = p.page.DecodeValue(value)
	}
	p.have += p.page.Items.Len()
	p.query.Cursor, p.query.HasCursor = p.page.Next.Owned(), p.page.HasNext
	if err != nil || p.page.HasNext {
		return err
	}
	return expectCount("leases", p.have, p.want)
}

// readStock reads a whole listing, in which the number of each route must be once.
func (p *pager) readStock() error {
	seen := make([]bool, p.want)
	for more := true; more; more = p.page.HasNext {
		if err := p.turn(); err != nil {
			return err
		}
		for item := range p.page.Items.All() {
			i, err := strconv.Atoi(string(item.Route[bytes.LastIndexByte(item.Route, '-')+1:]))
			if err != nil || i >= len(seen) || seen[i] {
				return fmt.Errorf("%s is listed twice, or was never acquired", item.Route)
			}
			seen[i] = true
		}
	}
	return nil
}

const renewalRate = 100_000

// A listing is the outcome of a full listing under renewals.
type listing struct {
	Leases   int
	Took     time.Duration
	Renewals int64 // that were confirmed in that time
}

func (l *listing) String() string {
	return fmt.Sprintf("A full listing of %s leases returned each of them once in %s, under %s renewals/s (asked for: %s).",
		count(float64(l.Leases)), nanoseconds(float64(l.Took)), count(float64(l.Renewals)/l.Took.Seconds()), count(renewalRate))
}

func (l *listing) measure(b *bench, s *server, holders []holder) error {
	p, err := b.newPager(s, stock+"**", b.largest)
	if err != nil {
		return err
	}
	r, ended := renewer{began: time.Now()}, make(chan error, len(holders))
	for _, h := range holders {
		go func() { ended <- r.run(h) }()
	}
	err = p.readStock()
	*l = listing{b.largest, time.Since(r.began), r.confirmed.Load()}
	r.over.Store(true)
	return errors.Join(err, collect(b.ctx, ended, len(holders)))
}

// A renewer keeps several holders to one schedule, with which they catch up when they are late.
type renewer struct {
	began              time.Time
	planned, confirmed atomic.Int64
	over               atomic.Bool
}

func (r *renewer) run(h holder) error {
	for {
		for batch := range slices.Chunk(h.leases, bounds.SDKInFlightMax) {
			n := int64(len(batch))
			time.Sleep(time.Duration(r.planned.Add(n)-n)*time.Second/renewalRate - time.Since(r.began))
			if err := exchange(h, renew, batch); err != nil || r.over.Load() {
				return err
			}
			r.confirmed.Add(n)
		}
	}
}
