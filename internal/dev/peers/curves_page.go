package main

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Format returns a value of the curve with its unit.
func (c *curve) Format(value float64) string {
	switch {
	case c.Timed:
		return nanoseconds(value)
	case c.Bytes:
		return scaled(value, "B", "kB", "MB", "GB")
	}
	return count(value)
}

// Total returns the cost of all items at the largest size.
func (c *curve) Total(s series) string {
	if !s.PerItem {
		return "–"
	}
	last := len(c.Sizes) - 1
	return c.Format(s.Values[last] * float64(c.Sizes[last]))
}

// Verdict returns the growth of a cost, and says if that is too much.
func (c *curve) Verdict(s series) string {
	factor, ok := c.growth(s)
	switch {
	case !ok:
		return "–"
	case c.missed(s):
		return fmt.Sprintf("%.2f, **above %g**", factor, s.Limit)
	}
	return fmt.Sprintf("%.2f", factor)
}

// CurvesVerdict counts the costs that stay within their limit, and names the others.
func (rep *report) CurvesVerdict() string {
	var missed []string
	checked := 0
	for _, c := range rep.Curves {
		for _, s := range c.Series {
			if _, ok := c.growth(s); ok {
				checked++
			}
			if c.missed(s) {
				missed = append(missed, fmt.Sprintf("%s (%s)", c.Title, s.Name))
			}
		}
	}
	if checked == 0 {
		return "This run checked the growth of no cost."
	}
	text := fmt.Sprintf("%d of %d costs stay within their limit.", checked-len(missed), checked)
	if len(missed) > 0 {
		text += " **Missed:** " + strings.Join(missed, "; ") + "."
	}
	return text
}

func (c *curve) print() {
	fmt.Printf("%-44s", c.Title)
	for _, n := range c.Sizes {
		fmt.Printf("%10s", count(float64(n)))
	}
	fmt.Printf("%10s  growth", "total")
	for _, s := range c.Series {
		fmt.Printf("\n  %-42s", s.Name)
		for _, v := range s.Values {
			fmt.Printf("%10s", c.Format(v))
		}
		fmt.Printf("%10s  %s", c.Total(s), c.Verdict(s))
	}
	fmt.Print("\n\n")
}

// A listingCost is the server's CPU time for all pages of a listing.
type listingCost struct {
	Leases      int
	Nanoseconds float64
}

// Cores returns what 1,000 observers take that each list once in that many seconds.
func (l listingCost) Cores(seconds int) string {
	return count(1000 * l.Nanoseconds / float64(time.Duration(seconds)*time.Second))
}

// ListingCosts derives the cost of whole listings from that of a page.
func (rep *report) ListingCosts() (costs []listingCost) {
	for _, c := range rep.Curves {
		i := slices.IndexFunc(c.Series, func(s series) bool { return s.Name == allMatch })
		if i < 0 || !c.Timed {
			continue
		}
		for k, n := range c.Sizes {
			costs = append(costs, listingCost{n, c.Series[i].Values[k] * float64(n) / pageSize})
		}
	}
	return costs
}
