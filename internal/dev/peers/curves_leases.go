package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/dev/e2e/scrape"
)

// allMatch names the series of a listing of every lease.
const allMatch = "all match"

// A busyFilling is a filling with clients that acquire, release and watch leases of their own.
type busyFilling struct {
	*filling
	pair, watch *load
}

// startBusy starts a broker and runs both loads once, so that their memory does not count for the items.
func (b *bench) startBusy(title, item string, sizes []int) (*busyFilling, error) {
	s, err := b.start(largeServer)
	if err != nil {
		return nil, err
	}
	pair, pairErr := lockers((*bench).dialFitz, pairs(deeper))(b, s)
	watch, err := watchFitz(b, s)
	if err := errors.Join(pairErr, err); err != nil {
		return nil, err
	}
	for _, l := range []*load{pair, watch} {
		if _, err := b.measure(l, claim{}); err != nil {
			return nil, err
		}
	}
	f, err := newFilling(s, title, item, sizes)
	return &busyFilling{f, pair, watch}, err
}

// measure records the memory and the cost of both loads at the present size.
func (f *busyFilling) measure(b *bench) error {
	if err := f.weigh(); err != nil {
		return err
	}
	_, pairErr := b.point(f.cpu, "pair, 64 deep", f.pair)
	_, err := b.point(f.cpu, "delivery", f.watch)
	return errors.Join(pairErr, err)
}

// overLeases measures a family of leases that are listed, and then a full listing. It ends at --largest,
// because ten times as many take minutes to acquire while the broker keeps three orders.
func (rep *report) overLeases(b *bench) ([]*curve, error) {
	const areas = 100
	counts := sizes(b.largest)
	f, err := b.startBusy("Leases", "lease", counts)
	if err != nil {
		return nil, err
	}
	var holders []holder
	acquireAll := func(from, to int) error {
		added, err := b.fill(f.server, from, to, func(i int) string { return stockRoute(i%areas, i) })
		holders = append(holders, added...)
		return err
	}
	p := pageCurves{
		cpu:      &curve{Title: "Leases: server CPU for a page of up to 500", Timed: true, Sizes: counts},
		examined: &curve{Title: "Leases: examined for a page of up to 500", Sizes: counts},
	}
	for _, n := range counts {
		if err := f.growTo(n, "acquire in bulk", acquireAll); err != nil {
			return nil, err
		}
		err := errors.Join(
			p.measure(b, f.server, allMatch, stock+"**", n),
			p.measure(b, f.server, "1 % match", "lease://*/area-1/*", n/areas),
			p.measure(b, f.server, "none match", "lease://*/*/nothing", 0),
			f.measure(b))
		if err != nil {
			return nil, err
		}
	}
	rep.Listing = new(listing)
	return []*curve{f.cpu, p.cpu, p.examined, f.bytes}, rep.Listing.measure(b, f.server, holders)
}

type pageCurves struct{ cpu, examined *curve }

// measure records the cost of a page for one selector (P-LIST).
func (c pageCurves) measure(b *bench, s *server, name, selector string, want int) error {
	const examined = "fitz_lease_list_identities_examined_total"
	p, err := b.newPager(s, selector, want)
	if err != nil {
		return err
	}
	// The broker may first have to build the order that the selector needs.
	for more := true; more; more = p.page.HasNext && p.have == 0 {
		if err := p.turn(); err != nil {
			return err
		}
	}
	if err := s.awaitIdle(); err != nil {
		return err
	}
	before, err := scrape.Sums(b.ctx, s.Admin, examined)
	if err != nil {
		return err
	}
	n, err := b.point(c.cpu, name, serial(s, func() (int, error) { return 1, p.turn() }))
	if err != nil {
		return err
	}
	after, err := scrape.Sums(b.ctx, s.Admin, examined)
	c.examined.add(gauge{Name: name, Limit: steadyGrowth}, (after[examined]-before[examined])/float64(n))
	return errors.Join(err, p.socket.Close()) // an open listing would pin memory
}

// overSubscriptions measures a broker with as many subscriptions as its sessions may hold.
func (rep *report) overSubscriptions(b *bench) ([]*curve, error) {
	counts := upTo(curveSizes(b.largest), rep.OpenFiles.Connections()*bounds.SubsPerSessionMax)
	f, err := b.startBusy("Subscriptions", "subscription", counts)
	if err != nil {
		return nil, err
	}
	subscribe := func(from, to int) (err error) {
		for ; from < to && err == nil; from += bounds.SubsPerSessionMax {
			err = b.register(f.server, from, min(to, from+bounds.SubsPerSessionMax))
		}
		return err
	}
	for _, n := range counts {
		if err := f.growTo(n, "subscribe in bulk", subscribe); err != nil {
			return nil, err
		}
		if err := f.measure(b); err != nil {
			return nil, err
		}
	}
	return []*curve{f.cpu, f.bytes}, nil
}

// register makes the registrations of one session, with as many wildcards as it may have. No load matches them.
func (b *bench) register(s *server, from, to int) error {
	c, err := b.dialFitz(s)
	if err != nil {
		return err
	}
	for i := from; i < to; i++ {
		selector := pagedRoute(i)
		if i-from < bounds.WildcardSubsPerSessionMax {
			selector = fmt.Sprintf("lease://bench/*/other-%d", i)
		}
		c.send(wire.TypeLeaseSubscribe, &wire.LeaseSubscribeRequest{Selector: selector})
	}
	err = c.flush()
	for i := from; i < to && err == nil; i++ {
		_, err = c.success(wire.TypeLeaseSubscribe)
	}
	return err
}

// overIndex measures matching in the subscription index alone (P-MATCH).
func overIndex(b *bench) ([]*curve, error) {
	c := &curve{Title: "Subscriptions: time to match a change", Timed: true, Sizes: sizes(b.largest)}
	wild := []int{0b001, 0b010, 0b100, 0b011}
	return []*curve{c}, errors.Join(b.matches(c, "exact", 1, []int{0}), b.matches(c, "sparse", 1, wild), b.matches(c, "dense", 10, wild))
}

// matches grows an index in which every route has the same number of matches.
func (b *bench) matches(c *curve, name string, matches int, shapes []int) error {
	subject := func(i int) string { return fmt.Sprintf("realm.area-%d.job-%[1]d", i/matches) }
	x, rng, subjects := newIndex(), rand.New(rand.NewPCG(1, 1)), make([]string, calls)
	for _, n := range c.Sizes {
		for i := x.Len(); i < n; i++ {
			if err := x.add(i+1, masked(subject(i), shapes[i%len(shapes)])); err != nil {
				return err
			}
		}
		for i := range subjects {
			subjects[i] = subject(rng.IntN(n))
		}
		runtime.GC() // or one that the growth began would run beside the rounds
		if err := b.timePoint(c, fmt.Sprintf("%s, finds %d", name, matches), matchAll(x, subjects, matches*calls)); err != nil {
			return err
		}
	}
	return nil
}
