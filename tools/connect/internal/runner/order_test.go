package runner

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// The handlers take their steps in a random order, and some end without joining or before their turn.
func TestEachKeyKeepsItsOrder(t *testing.T) {
	type job struct {
		turn  turn
		id    uint64
		key   string
		begun <-chan struct{}
	}
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		var s sequencer
		var live []*job
		for id := range uint64(30) {
			live = append(live, &job{id: id, key: []string{"", "a", "b"}[random.IntN(3)]})
			s.add(&live[id].turn)
		}
		for len(live) > 0 {
			for i, j := range live {
				blocked := j.key != "" && slices.ContainsFunc(live[:i], func(e *job) bool { return e.begun == nil || e.key == j.key })
				if j.begun != nil && isClosed(j.begun) == blocked {
					t.Fatalf("seed %d: message %d has begun: %v", seed, j.id, blocked)
				}
			}
			i := random.IntN(len(live))
			switch j := live[i]; {
			case random.IntN(20) == 0 || j.begun != nil && isClosed(j.begun):
				s.pass(&j.turn)
				live = slices.Delete(live, i, i+1)
			case j.begun == nil:
				j.begun = s.join(&j.turn, j.key)
			}
		}
		if len(s.unsorted)+len(s.sequences) > 0 {
			t.Fatalf("seed %d: something is left", seed)
		}
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
