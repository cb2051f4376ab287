package history

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestLargestQueueFollowsEveryChange(t *testing.T) {
	random, x := rand.New(rand.NewPCG(1, 2)), NewIndex()
	for step := range 5000 {
		path := fmt.Sprint(random.IntN(40))
		if random.IntN(2) == 0 {
			x.Drop(path)
		} else {
			x.Add(path, 1, 1)
		}
		if x.Len() == 0 {
			continue
		}
		want := slices.MinFunc(slices.Collect(maps.Keys(x.byPath)), func(a, b string) int {
			return cmp.Or(cmp.Compare(x.Count(b), x.Count(a)), cmp.Compare(a, b))
		})
		if got, _ := x.largest(); got != want || len(x.byCount) != len(x.byPath) {
			t.Fatalf("step %d: the largest of %d queues is %s, want %s of %d", step, len(x.byCount), got, want, len(x.byPath))
		}
	}
}

// BenchmarkEvictionChoice is the index's work for one record at queue_records_max. One queue is the floor.
func BenchmarkEvictionChoice(b *testing.B) {
	for _, queues := range []int{1, 20_000} {
		b.Run(fmt.Sprint(queues, " queues"), func(b *testing.B) {
			x, paths := NewIndex(), make([]string, queues)
			for i := range paths {
				paths[i] = fmt.Sprint("acme/users/", i)
				x.Add(paths[i], 1, 1)
			}
			for i := 0; b.Loop(); i++ {
				x.Add(paths[i%queues], 1, 1)
				largest, _ := x.largest()
				x.Drop(largest)
			}
		})
	}
}
