package storetest

// OnRead calls f in front of every pair that this lifetime reads outside snapshots, on the goroutine that reads. nil ends that.
func (w *World) OnRead(f func(key []byte)) { w.gate.onRead.Store(&f) }

func (g *gate) reading(key []byte) {
	if f := g.onRead.Load(); f != nil && *f != nil {
		(*f)(key)
	}
}

func (g *gate) Get(key []byte) ([]byte, bool, error) {
	g.reading(key)
	return g.Engine.Get(key)
}

func (g *gate) Scan(low, high []byte, reverse bool, yield func(key, value []byte) bool) error {
	return g.Engine.Scan(low, high, reverse, func(key, value []byte) bool {
		g.reading(key)
		return yield(key, value)
	})
}
