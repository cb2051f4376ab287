package flow

import (
	"math/rand/v2"
	"reflect"
	"strconv"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

func TestPackedStepsKeepEveryFieldAndTheirOrder(t *testing.T) {
	const count = 300
	random, n := rand.New(rand.NewPCG(1, 2)), &Node{}
	want := make([]*Step, count)
	for _, i := range random.Perm(count) { // as a start loads them, by name
		name := strconv.Itoa(i)
		s := &Step{
			Owner: n, Name: name + strings.Repeat("é", random.IntN((bounds.QueueStepNameBytesMax-len(name))/2+1)),
			ordinal: uint32(i), ValueBytes: random.Uint32(), CreatedMs: random.Int64(), DeadlineMs: random.Int64(),
			timeoutMs: random.Int64(), deadline: clock.Never, packed: true,
		}
		for _, flag := range s.packedFlags() {
			*flag = random.IntN(2) == 0
		}
		want[i], n.packed = s, n.packed.with(s)
	}
	for ; len(want) > 0; want = want[:len(want)-1] {
		newest := want[len(want)-1]
		if !reflect.DeepEqual(n.Steps(), want) || !reflect.DeepEqual(n.Step(newest.Name), n.newestStep()) {
			t.Fatalf("%d steps differ from what was packed", len(want))
		}
		n.packed = n.packed.without(newest.Name)
	}
	if n.packed != nil {
		t.Errorf("%d bytes are left", len(n.packed))
	}
}
