package storetest

import (
	"cmp"

	"github.com/fitzwire/fitz/broker/store"
)

// OnRead calls f in front of every pair that this lifetime reads outside snapshots, on the goroutine that reads. nil ends that.
func (w *World) OnRead(f func(key []byte)) { w.gate.onRead.Store(&f) }

// Corrupt lets every read of this lifetime fail that reaches a key in the engine, like a block with a wrong checksum.
func (w *World) Corrupt(key []byte) { w.gate.corrupt.Store(string(key), true) }

func (g *gate) reading(key []byte) {
	if f := g.onRead.Load(); f != nil && *f != nil {
		(*f)(key)
	}
}

func (g *gate) Get(key []byte) ([]byte, bool, error) {
	g.reading(key)
	return fragile{g.Engine, g}.Get(key)
}

func (g *gate) Scan(low, high []byte, reverse bool, yield func(key, value []byte) bool) error {
	return fragile{g.Engine, g}.Scan(low, high, reverse, func(key, value []byte) bool {
		g.reading(key)
		return yield(key, value)
	})
}

func (g *gate) Snapshot() store.Source { return fragile{g.Engine.Snapshot(), g} }

// fragile is a source that fails at the keys of World.Corrupt.
type fragile struct {
	store.Source
	gate *gate
}

func (f fragile) check(key []byte) error {
	if _, corrupt := f.gate.corrupt.Load(string(key)); corrupt {
		return &store.Corruption{File: "data/db/000001.sst", What: "checksum mismatch"}
	}
	return nil
}

func (f fragile) Get(key []byte) ([]byte, bool, error) {
	if err := f.check(key); err != nil {
		return nil, false, err
	}
	return f.Source.Get(key)
}

func (f fragile) Scan(low, high []byte, reverse bool, yield func(key, value []byte) bool) error {
	var corrupt error
	err := f.Source.Scan(low, high, reverse, func(key, value []byte) bool {
		corrupt = f.check(key)
		return corrupt == nil && yield(key, value)
	})
	return cmp.Or(err, corrupt)
}
