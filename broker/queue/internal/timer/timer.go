// Package timer is the timing wheel that all parts of a family's queues share, so that their
// deadlines fire in one order and within one budget. An item embeds its [Deadline], so setting a
// timer allocates nothing and takes constant time. The family lock protects the wheel.
package timer

import (
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
)

// Item is anything that embeds a Deadline.
type Item interface {
	Due() clock.Instant
	Links() *domain.WheelLinks[Item]
	deadline() *Deadline
}

// Task is an item that handles its own deadline. The wheel's owner handles the other items.
type Task interface{ Expire() }

// Deadline is embedded in an Item.
type Deadline struct {
	links domain.WheelLinks[Item]
	At    clock.Instant
}

func (d *Deadline) Due() clock.Instant              { return d.At }
func (d *Deadline) Links() *domain.WheelLinks[Item] { return &d.links }
func (d *Deadline) deadline() *Deadline             { return d }

// Wheel orders items by their deadlines. The zero value is empty.
type Wheel struct{ domain.Wheel[Item] }

// Set gives an item a deadline, in place of any that it has.
func (w *Wheel) Set(x Item, at clock.Instant) {
	w.Remove(x)
	x.deadline().At = at
	w.Add(x)
}
