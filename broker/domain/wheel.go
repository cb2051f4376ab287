package domain

import (
	"iter"
	"math/bits"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
)

const (
	// WheelTick is the resolution of the wheel: a deadline fires at the first multiple of it that is not earlier, so never early
	// and at most one tick late (L-15, L-17).
	WheelTick = 10 * time.Millisecond

	digitBits   = 6
	digitValues = 1 << digitBits
	digitMask   = digitValues - 1
	// WheelLevels digits number every tick of a clock.Instant.
	WheelLevels = 7
)

// deadlined is what a wheel keeps: a pointer to something with a deadline and with room for the links of the wheel.
type deadlined[T any] interface {
	comparable
	Due() clock.Instant
	Links() *WheelLinks[T]
}

// WheelLinks is embedded in what a wheel keeps, so that filing needs no memory.
type WheelLinks[T any] struct {
	next, prev T
	tick       uint64 // when it fires, never later than its deadline
	slot       uint16 // 1 + index of its list, 0 = in no list
}

// Wheel is a hierarchical timing wheel (L-17). A slot of level n covers 64^n ticks; it is spread over the level below when its
// time comes, so that a deadline is touched at most once per level, a deadline in a year at most six times. The occupancy bits
// return the next time at which there is something to do: an idle wheel never wakes.
//
// Renewals are lazy: a later deadline leaves the item where it is, and is looked at when the old one fires. Only an earlier one
// moves the item at once, see Moved.
//
// The zero wheel is empty and ready.
type Wheel[T deadlined[T]] struct {
	current  uint64 // no list holds an item of an earlier tick
	soonest  clock.Instant
	armed    bool // soonest is valid; false = empty
	count    int
	looked   uint64 // items taken out of a list by Pop, whether due or not
	occupied [WheelLevels]uint64
	heads    [WheelLevels * digitValues]T
}

// tickOf returns the first tick that is not before the instant.
func tickOf(at clock.Instant) uint64 {
	if at <= 0 {
		return 0
	}
	return (uint64(at) + uint64(WheelTick) - 1) / uint64(WheelTick)
}

func tickStart(tick uint64) clock.Instant {
	if tick > uint64(clock.Never)/uint64(WheelTick) {
		return clock.Never
	}
	return clock.Instant(tick * uint64(WheelTick))
}

// Add files x, which is in no wheel, under its deadline.
func (w *Wheel[T]) Add(x T) {
	l := x.Links()
	l.tick = tickOf(x.Due())
	tick := max(l.tick, w.current)
	level := max(0, bits.Len64(tick^w.current)-1) / digitBits
	digit := tick >> (level * digitBits) & digitMask
	at := level*digitValues + int(digit)

	var none T
	l.slot, l.prev, l.next = uint16(at+1), none, w.heads[at]
	if l.next != none {
		l.next.Links().prev = x
	}
	w.heads[at] = x
	w.occupied[level] |= 1 << digit
	w.count++
	start := tickStart(tick >> (level * digitBits) << (level * digitBits))
	if !w.armed || start < w.soonest {
		w.armed, w.soonest = true, start
	}
}

// Remove takes x out, if it is in the wheel.
func (w *Wheel[T]) Remove(x T) {
	l := x.Links()
	if l.slot == 0 {
		return
	}
	var none T
	if l.next != none {
		l.next.Links().prev = l.prev
	}
	if l.prev != none {
		l.prev.Links().next = l.next
	} else {
		at := int(l.slot - 1)
		w.heads[at] = l.next
		if l.next == none {
			w.occupied[at/digitValues] &^= 1 << (at % digitValues)
		}
	}
	w.count--
	l.slot, l.next, l.prev = 0, none, none
}

// Moved must be called when the deadline of x has changed. A later one costs nothing.
func (w *Wheel[T]) Moved(x T) {
	if tickOf(x.Due()) < x.Links().tick {
		w.Remove(x)
		w.Add(x)
	}
}

// first returns the list that comes first and when.
func (w *Wheel[T]) first() (at int, tick uint64, ok bool) {
	for level := range WheelLevels {
		if w.occupied[level] == 0 {
			continue
		}
		digit := bits.TrailingZeros64(w.occupied[level])
		above := (level + 1) * digitBits
		start := w.current>>above<<above | uint64(digit)<<(level*digitBits)
		if !ok || start < tick {
			at, tick, ok = level*digitValues+digit, start, true
		}
	}
	return at, tick, ok
}

// Pop takes out and returns one item whose deadline has passed. It looks at no more than budget items and counts them down;
// without a due item it returns false, either because none is left or because the budget is used up.
func (w *Wheel[T]) Pop(now clock.Instant, budget *int) (x T, ok bool) {
	limit := uint64(max(0, now)) / uint64(WheelTick)
	for *budget > 0 {
		at, tick, found := w.first()
		if !found || tick > limit {
			w.current = max(w.current, limit)
			w.armed, w.soonest = found, tickStart(tick)
			return x, false
		}
		w.current = max(w.current, tick)
		*budget--
		w.looked++
		x = w.heads[at]
		w.Remove(x)
		if x.Due() <= now {
			return x, true
		}
		w.Add(x) // it was renewed, or its slot is spread over the level below
	}
	var none T
	return none, false
}

// Expired yields what Pop returns within a budget.
func (w *Wheel[T]) Expired(now clock.Instant, budget int) iter.Seq[T] {
	return func(yield func(T) bool) {
		for x, due := w.Pop(now, &budget); due && yield(x); {
			x, due = w.Pop(now, &budget)
		}
	}
}

// Next returns when Pop should be called again, clock.Never while the wheel is empty. It may be too early, never too late.
func (w *Wheel[T]) Next() clock.Instant {
	if !w.armed {
		return clock.Never
	}
	return w.soonest
}

// Len returns the number of items.
func (w *Wheel[T]) Len() int { return w.count }

// Links gives a type that embeds the links the method that a wheel needs.
func (l *WheelLinks[T]) Links() *WheelLinks[T] { return l }

// Filed reports whether the item is in a wheel.
func (l *WheelLinks[T]) Filed() bool { return l.slot != 0 }
