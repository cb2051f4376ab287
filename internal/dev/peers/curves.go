package main

import (
	"context"
	"fmt"
	"slices"
	"time"
)

const (
	curveFactor = 10 // The longest curves end at this multiple of --largest.
	curvePoints = 4

	// A cost for one item or request may grow by these factors while the data grows tenfold. One that
	// is proportional to the data grows by 10.
	steadyGrowth = 1.25 // for live memory, disk space and counts
	noisyGrowth  = 2.0  // for times, which depend on CPU caches, and peaks, which depend on the collector's phase
)

// A curve has costs over the number of items that the broker holds.
type curve struct {
	Title  string
	Timed  bool // values are nanoseconds
	Bytes  bool `json:",omitempty"`
	Sizes  []int
	Series []series
}

// A gauge names a cost and says how to check it.
type gauge struct {
	Name    string
	Limit   float64 `json:",omitempty"` // of its growth
	PerItem bool    `json:",omitempty"` // every held item has this cost, so there is a total
}

type series struct {
	gauge
	Values []float64 // one for each size
}

// timeOf returns the gauge for the time of an operation.
func timeOf(name string) gauge { return gauge{Name: name, Limit: noisyGrowth} }

// add appends the value for the next size.
func (c *curve) add(g gauge, value float64) {
	i := slices.IndexFunc(c.Series, func(s series) bool { return s.Name == g.Name })
	if i < 0 {
		i, c.Series = len(c.Series), append(c.Series, series{gauge: g})
	}
	c.Series[i].Values = append(c.Series[i].Values, value)
}

// growth divides the cost at the largest size by the cost at the last size that is at most a tenth of
// it. It reports false if there is no such size, or no limit to compare with.
func (c *curve) growth(s series) (factor float64, ok bool) {
	last := len(c.Sizes) - 1
	for i, n := range slices.Backward(c.Sizes) {
		if 10*n <= c.Sizes[last] {
			return max(s.Values[last], 1) / max(s.Values[i], 1), s.Limit > 0 // a count may be zero
		}
	}
	return 0, false
}

func (c *curve) missed(s series) bool {
	factor, ok := c.growth(s)
	return ok && factor > s.Limit
}

// curveSizes returns the numbers of items at which the curves are measured.
func curveSizes(largest int) []int {
	all := sizes(curveFactor * largest)
	return all[max(0, len(all)-curvePoints):]
}

// upTo returns the sizes, ending with most if they would exceed it.
func upTo(sizes []int, most int) []int {
	if i := slices.IndexFunc(sizes, func(n int) bool { return n >= most }); i >= 0 {
		return append(slices.Clone(sizes[:i]), most)
	}
	return sizes
}

// measureCurves runs each part with a broker of its own, and prints its curves.
func (rep *report) measureCurves(ctx context.Context, o *options) (err error) {
	if rep.OpenFiles, err = raiseOpenFiles(slices.Max(connectionSizes(o.largest))); err != nil {
		return err
	}
	parts := []func(*bench) ([]*curve, error){overBacklog, rep.overConnections, rep.overLeases, rep.overSubscriptions, overIndex}
	for _, part := range parts {
		began := time.Now()
		var curves []*curve
		err := withBench(ctx, o, func(b *bench) (err error) {
			curves, err = part(b)
			return err
		})
		if err != nil {
			return err
		}
		for _, c := range curves {
			c.print()
		}
		fmt.Printf("measured in %v\n\n", time.Since(began).Round(time.Second))
		rep.Curves = append(rep.Curves, curves...)
	}
	fmt.Printf("%s\n%s\n\n", rep.Listing, rep.CurvesVerdict())
	return nil
}

// sample measures a load at one size. Nothing alternates, so a third of the rounds suffice.
func (b *bench) sample(l *load, c claim) (rounds, error) {
	return many((b.rounds+1)/3, func(int) (round, error) { return b.measure(l, c) })
}

// point adds the server's CPU time for an operation to a curve, and returns the number of operations.
func (b *bench) point(c *curve, name string, l *load) (operations int, err error) {
	rs, err := b.sample(l, claim{})
	if err != nil {
		return 0, fmt.Errorf("%s, %s: %w", c.Title, name, err)
	}
	c.add(timeOf(name), rs.ServerCPU())
	for _, r := range rs {
		operations += r.Operations
	}
	return operations, nil
}

// timePoint adds the median time of an operation to a curve.
func (b *bench) timePoint(c *curve, name string, l *load) error {
	rs, err := b.sample(l, claim{Timed: true})
	if err != nil {
		return fmt.Errorf("%s, %s: %w", c.Title, name, err)
	}
	c.add(timeOf(name), median(rs.figures()))
	return nil
}
