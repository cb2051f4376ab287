package kv

import (
	"maps"
	"math/rand/v2"
	"testing"
)

func TestCellTableAgreesWithAMap(t *testing.T) {
	var table cellTable
	model, random := map[string]*cell{}, rand.New(rand.NewPCG(1, 1))
	for step := range 1000 {
		key := []byte{byte(random.IntN(4))}
		switch c := table.get(key); {
		case c != model[string(key)]:
			t.Fatalf("step %d: key %x has the wrong cell", step, key)
		case c == nil:
			model[string(key)] = &cell{key: key}
			table.add(model[string(key)])
		default:
			delete(model, string(key))
			table.remove(c)
		}
		listed := map[string]*cell{}
		for c := range table.all {
			listed[string(c.key)] = c
		}
		if !maps.Equal(listed, model) || table.empty() != (len(model) == 0) {
			t.Fatalf("step %d: got %v (empty: %v), want %v", step, listed, table.empty(), model)
		}
	}
}
