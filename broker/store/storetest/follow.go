package storetest

import "github.com/fitzwire/fitz/broker/store"

// Follow returns the present moment, and calls f with every later write of this lifetime. No write
// may be in flight.
func (w *World) Follow(f func([]store.Batch)) store.Source {
	w.gate.follower.Store(&f)
	return w.gate.Engine.Snapshot()
}

// Borrow returns the engine for another store, which only reads it.
func (w *World) Borrow() store.Engine { return borrowed{w.gate} }

type borrowed struct{ store.Engine }

func (borrowed) Close() error { return nil }
