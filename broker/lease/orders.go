package lease

import (
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/generated/go/pattern"
)

const (
	// orderBatch is how many leases one critical section sorts or inserts while an order is built.
	orderBatch = 2048
	// orderIdle is how long an order is kept after a LIST needed it. By default, observers list
	// about once a minute or more often, so they cause no second build.
	orderIdle = 10 * time.Minute
	// adminOrderIdle is orderIdle for the admin interface. It is short, so that a monitor that
	// looks once in a while does not slow down every grant.
	adminOrderIdle = 10 * time.Second
)

// order is one of the ordered maps of an inventory. It follows grants and removals from its
// creation, while its builder adds the leases that were held before.
type order struct {
	tree    *tree
	added   hint     // neighbours are often granted one after the other,
	removed hint     // and end so
	builder *builder // nil once the order is complete
	dropAt  clock.Instant
}

// orders are the ordered maps that listings of a family have needed lately (L-50). The latest
// grants wait outside of them, so that a lease that is held for a moment costs them nothing.
type orders struct {
	from [depth]*order // by the first segment; nil while no listing needs it

	recent recentGrants // empty while there is no map
	// catchingUp is set from when a listing finds more than a batch of recent grants until one is
	// answered. New grants go straight into the maps meanwhile, so that they cannot hold it off.
	catchingUp bool
}

func (v *orders) add(l *lease) {
	if v.from == [depth]*order{} {
		return
	}
	if !v.catchingUp {
		l = v.recent.push(l)
	}
	if l != nil {
		v.file(l)
	}
}

// file inserts a lease into every map.
func (v *orders) file(l *lease) {
	for _, o := range v.from {
		if o != nil {
			o.tree.insert(l, &o.added)
		}
	}
}

// fileRecent moves the n oldest of the recent grants into the maps, or all if there are fewer.
func (v *orders) fileRecent(n int) {
	for n > 0 && v.recent.held > 0 {
		if l := v.recent.shift(); l != nil {
			v.file(l)
			n--
		}
	}
}

func (v *orders) remove(l *lease) {
	if v.recent.has(l) {
		v.recent.remove(l)
		return
	}
	for _, o := range v.from {
		if o != nil {
			o.tree.remove(l, &o.removed)
		}
	}
}

// complete returns the maps that are built, with every held lease in them.
func (v *orders) complete() (trees inventory) {
	v.fileRecent(v.recent.held)
	v.catchingUp = false
	for first, o := range v.from {
		if o != nil && o.builder == nil {
			trees[first] = o.tree
		}
	}
	return trees
}

// needOrders keeps the orders of the masks until an instant, starts to build the missing ones, and
// reports whether they lack at most a batch of recent grants. A family with at most one batch of
// leases builds them at once.
func (f *family) needOrders(masks []pattern.Mask, until clock.Instant) (ready bool) {
	ready = f.orders.recent.held <= f.orderBatch
	f.orders.catchingUp = f.orders.catchingUp || !ready
	for i := range masks {
		first := plans[masks[i].Wild].first
		o := f.orders.from[first]
		if o == nil {
			o = &order{tree: newTree(first, &f.pins.nodes[first]), builder: newBuilder(first, f.leases)}
			f.orders.from[first] = o
			f.metrics.m.IndexBuildsTotal.Inc()
			for o.builder != nil && len(f.leases) <= f.orderBatch {
				f.advanceOrder(o)
			}
		}
		o.dropAt = max(o.dropAt, until)
		ready = ready && o.builder == nil
	}
	return ready
}

// buildOrder advances the first incomplete order by one batch, or else indexes a batch of the recent
// grants that a listing waits for.
func (f *family) buildOrder() {
	for _, o := range f.orders.from {
		if o != nil && o.builder != nil {
			f.advanceOrder(o)
			return
		}
	}
	if f.orders.catchingUp {
		f.orders.fileRecent(f.orderBatch)
	}
}

func (f *family) advanceOrder(o *order) {
	before := o.builder.sorted
	done := o.builder.step(f.orderBatch, func(l *lease) {
		// A recent grant is left to fileRecent: remove does not look for it in the trees.
		if !l.ended.Load() && !f.orders.recent.has(l) {
			o.tree.insert(l, &o.builder.inserted)
		}
	})
	f.metrics.m.IndexLeasesSortedTotal.Add(float64(o.builder.sorted - before))
	if done {
		o.builder = nil
	}
}

// dropIdle drops the orders that no listing has needed lately.
func (v *orders) dropIdle(now clock.Instant) {
	for first, o := range v.from {
		if o != nil && o.dropAt <= now {
			v.from[first] = nil
		}
	}
	if v.from == [depth]*order{} {
		*v = orders{}
	}
}

// due returns when buildOrder or dropIdle has something to do.
func (v *orders) due() clock.Instant {
	next := clock.Never
	for _, o := range v.from {
		switch {
		case o == nil:
		case o.builder != nil:
			return 0
		default:
			next = min(next, o.dropAt)
		}
	}
	return next
}
