//go:build unix

package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// handle is a lease as its holder saw it. It was held from From until Until at least (package comment).
type handle struct {
	Route    string        `json:"route"`
	Lifetime string        `json:"lifetime"` // of the broker
	Fence    uint64        `json:"fence"`
	From     time.Duration `json:"from"`
	Until    time.Duration `json:"until"`
	worker   int
}

// gap is a worker whose connections became a black hole at that moment; 0: none did.
type gap struct {
	worker int
	at     time.Duration
}

// concerns reports whether the holder of h was cut off.
func (g gap) concerns(h handle) bool { return g.at > 0 && h.worker == g.worker && h.From < g.at }

// deadline is when the last lease ends locally that was renewed before the gap (L-95).
func (g gap) deadline() time.Duration { return g.at + ttl - ttl/fitz.DefaultLostMarginFraction }

// checkHandles returns an error for everything that must not happen to the holders of a route, also across a restart: two live
// handles, a fencing token that does not grow, or a holder that is cut off and believes in its lease beyond its local deadline.
func checkHandles(handles []handle, cut gap) error {
	slices.SortFunc(handles, func(a, b handle) int { return cmp.Compare(a.From, b.From) })
	earlier := map[string][]handle{}
	var errs []error
	for _, h := range handles {
		if cut.concerns(h) && h.Until > cut.deadline() {
			errs = append(errs, fmt.Errorf("%s: held %v beyond the local deadline", h.Route, h.Until-cut.deadline()))
		}
		for _, e := range earlier[h.Route] {
			if e.Fence >= h.Fence {
				errs = append(errs, fmt.Errorf("%s: fencing token %d after %d", h.Route, h.Fence, e.Fence))
			}
			if e.Until >= h.From {
				errs = append(errs, fmt.Errorf("%s: two live handles for %v", h.Route, min(e.Until, h.Until)-h.From))
			}
		}
		earlier[h.Route] = append(earlier[h.Route], h)
	}
	const shown = 5
	if len(errs) > shown {
		errs = append(errs[:shown], fmt.Errorf("and %d more", len(errs)-shown))
	}
	return errors.Join(errs...)
}
