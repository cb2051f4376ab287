package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/tools/internal/scrape"
)

// A curve is a cost over the number of things that the broker holds.
type curve struct {
	Title  string
	Timed  bool // values are nanoseconds
	Sizes  []int
	Series []series
}

type series struct {
	Name   string
	Values []float64 // one for each size
}

func (c *curve) add(name string, value float64) {
	i := slices.IndexFunc(c.Series, func(s series) bool { return s.Name == name })
	if i < 0 {
		i, c.Series = len(c.Series), append(c.Series, series{Name: name})
	}
	c.Series[i].Values = append(c.Series[i].Values, value)
}

func (c *curve) Format(value float64) string {
	if c.Timed {
		return nanoseconds(value)
	}
	return count(value)
}

func (c *curve) print() {
	fmt.Printf("%-44s", c.Title)
	for _, n := range c.Sizes {
		fmt.Printf("%10s", count(float64(n)))
	}
	for _, s := range c.Series {
		fmt.Printf("\n  %-42s", s.Name)
		for _, v := range s.Values {
			fmt.Printf("%10s", c.Format(v))
		}
	}
	fmt.Print("\n\n")
}

// costs are the curves while they are measured.
type costs struct {
	pair, fanOut, page, examined, match, memory *curve
	listing                                     listing
}

func (rep *report) measureCurves(ctx context.Context, o *options) error {
	newCurve := func(title string, timed bool) *curve {
		c := &curve{Title: title, Timed: timed, Sizes: sizes(o.largest)}
		rep.Curves = append(rep.Curves, c)
		return c
	}
	c := costs{
		pair:     newCurve("Pair, 64 deep: server CPU", true),
		fanOut:   newCurve("Fan-out to 100: server CPU for a delivery", true),
		page:     newCurve("Page of up to 500: server CPU", true),
		examined: newCurve("Page of up to 500: leases examined", false),
		match:    newCurve("Match: time for a change", true),
		memory:   newCurve("Memory: bytes of live heap", false),
	}
	for _, part := range []func(*bench) error{c.overLeases, c.overRegistrations, c.overIndex} {
		if err := withBench(ctx, o, part); err != nil {
			return fmt.Errorf("%s: %w", curvesName, err)
		}
	}
	for _, c := range rep.Curves {
		c.print()
	}
	rep.Listing = &c.listing
	fmt.Println(rep.Listing)
	return nil
}

// point adds the cost of a load to a curve, and returns the number of operations. Nothing alternates, so half of the rounds do.
func (b *bench) point(c *curve, name string, l *load) (operations int, err error) {
	var rs rounds
	if rs, err = many(b.rounds/2, func(int) (round, error) { return b.measure(l, claim{Timed: l.server == nil}) }); err != nil {
		return 0, fmt.Errorf("%s, %s: %w", c.Title, name, err)
	}
	if l.server == nil {
		c.add(name, median(rs.figures()))
	} else {
		c.add(name, rs.ServerCPU())
	}
	for _, r := range rs {
		operations += r.Operations
	}
	return operations, nil
}

// grow brings a broker to each size, measures memory, pair and fan-out there, and then calls each of more.
func (c *costs) grow(b *bench, s *server, thing string, add func(from, to int) error, more ...func(size int) error) error {
	pair, pairErr := lockers((*bench).dialFitz, pairs(deeper))(b, s)
	watch, err := watchFitz(b, s)
	if err := errors.Join(pairErr, err); err != nil {
		return err
	}
	have, bytes := 0, 0.0
	for _, n := range sizes(b.largest) {
		grown, err := s.heapGrowth(func() error { return add(have, n) })
		if err != nil {
			return err
		}
		have, bytes = n, bytes+grown
		c.memory.add("a "+thing, bytes/float64(n))
		_, pairErr := b.point(c.pair, "with "+thing+"s", pair)
		_, err = b.point(c.fanOut, "with "+thing+"s", watch)
		for _, f := range more {
			err = errors.Join(err, f(n))
		}
		if err := errors.Join(pairErr, err); err != nil {
			return err
		}
	}
	return nil
}

func (s *server) heapGrowth(f func() error) (float64, error) {
	before, err := s.ask(command{Heap: true})
	if err := errors.Join(err, f()); err != nil {
		return 0, err
	}
	after, err := s.ask(command{Heap: true})
	return after - before, err
}

func (c *costs) overLeases(b *bench) error {
	const areas = 100
	s, err := b.start(fitzServer)
	if err != nil {
		return err
	}
	var holders []holder
	err = c.grow(b, s, "lease", func(from, to int) error {
		added, err := b.fill(s, from, to, func(i int) string { return stockRoute(i%areas, i) })
		holders = append(holders, added...)
		return err
	}, func(n int) error {
		return errors.Join(
			c.pages(b, s, "all match", stock+"**", n),
			c.pages(b, s, "1 % match", "lease://*/area-1/*", n/areas),
			c.pages(b, s, "none match", "lease://*/*/nothing", 0))
	})
	if err != nil {
		return err
	}
	return c.listing.measure(b, s, holders)
}

// pages is P-LIST for one selector.
func (c *costs) pages(b *bench, s *server, name, selector string, want int) error {
	const examined = "fitz_lease_list_identities_examined_total"
	p, pagerErr := b.newPager(s, selector, want)
	before, err := scrape.Sums(b.ctx, s.Admin, examined)
	if err := errors.Join(pagerErr, err); err != nil {
		return err
	}
	n, err := b.point(c.page, name, serial(s, func() (int, error) { return 1, p.turn() }))
	if err != nil {
		return err
	}
	after, err := scrape.Sums(b.ctx, s.Admin, examined)
	c.examined.add(name, (after[examined]-before[examined])/float64(n))
	return errors.Join(err, p.socket.Close()) // an open listing would pin memory
}

func (c *costs) overRegistrations(b *bench) error {
	s, err := b.start(fitzServer)
	if err != nil {
		return err
	}
	return c.grow(b, s, "subscription", func(from, to int) (err error) {
		for ; from < to && err == nil; from += bounds.SubsPerSessionMax {
			err = b.register(s, from, min(to, from+bounds.SubsPerSessionMax))
		}
		return err
	})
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

// overIndex is P-MATCH.
func (c *costs) overIndex(b *bench) error {
	wild := []int{0b001, 0b010, 0b100, 0b011}
	return errors.Join(c.matches(b, "exact", 1, []int{0}), c.matches(b, "sparse", 1, wild), c.matches(b, "dense", 10, wild))
}

// matches grows an index in which every route has the same number of matches.
func (c *costs) matches(b *bench, name string, matches int, shapes []int) error {
	subject := func(i int) string { return fmt.Sprintf("realm.area-%d.job-%[1]d", i/matches) }
	x, rng, subjects := newIndex(), rand.New(rand.NewPCG(1, 1)), make([]string, calls)
	for _, n := range sizes(b.largest) {
		for i := x.Len(); i < n; i++ {
			if err := x.add(i+1, masked(subject(i), shapes[i%len(shapes)])); err != nil {
				return err
			}
		}
		for i := range subjects {
			subjects[i] = subject(rng.IntN(n))
		}
		runtime.GC() // or one that the growth began would run beside the rounds
		if _, err := b.point(c.match, fmt.Sprintf("%s, finds %d", name, matches), matchAll(x, subjects, matches*calls)); err != nil {
			return err
		}
	}
	return nil
}
