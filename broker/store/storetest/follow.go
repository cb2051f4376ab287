package storetest

import (
	"github.com/fitzwire/fitz/broker/queue"
	"github.com/fitzwire/fitz/broker/store"
)

// Follow returns the present moment, and calls f with every later write of this lifetime. No write
// may be in flight.
func (w *World) Follow(f func([]store.Batch)) store.Source {
	w.gate.follower.Store(&f)
	return w.gate.Engine.Snapshot()
}

// TakeOver ends the lifetime, and at once begins the next with the queues of a mirror that has followed
// it, as a new leader does.
func TakeOver(w *World, x *queue.Mirror) {
	w.tb.Helper()
	w.Close()
	w.standby = x
	w.open(w.power.files, w.Clock.Wall())
}

// Borrow returns the engine for another store, which only reads it.
func (w *World) Borrow() store.Engine { return borrowed{w.gate} }

type borrowed struct{ store.Engine }

func (borrowed) Close() error { return nil }
