package history

import (
	"fmt"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

var completion = Ending{State: wire.QueueJobStateCompleted, Token: 1}

func TestEndingsKeepTheLatestAndNeverAnotherJobsResult(t *testing.T) {
	var x Endings
	resultOf := func(id uint64) string { return strings.Repeat(fmt.Sprint(id, ";"), int(id%97)) }
	const last = 3*bounds.QueueEndingsMax + 5
	x.Add("r/a/q", last+1, Ending{State: wire.QueueJobStateCancelled, Token: 1}, "", "", rows.Value{})
	for id := uint64(1); id <= last; id++ {
		x.Add("r/a/q", id, completion, "", "", rows.Value{Inline: []byte(resultOf(id))})
	}
	if x.Find("r/a/q", last-bounds.QueueEndingsMax) != nil || x.Find("r/a/other", last) != nil {
		t.Error("an ending is too old or of another queue")
	}
	if x.Find("r/a/q", last+1) == nil {
		t.Error("completions have displaced the cancellation of a running job")
	}
	kept, dropped := 0, 0
	for id := uint64(last); id > last-bounds.QueueEndingsMax; id-- {
		switch r := x.Record(id, x.Find("r/a/q", id)); {
		case r.ResultDropped && len(r.Result) == 0:
			dropped++
		case !r.ResultDropped && string(r.Result) == resultOf(id):
			kept += len(r.Result)
		default:
			t.Fatalf("job %d has %+v", id, r)
		}
	}
	if dropped == 0 || kept < bounds.QueueEndingsBytesMax-bounds.QueueResultBytesMax || len(x.texts) > bounds.QueueEndingsBytesMax {
		t.Errorf("%d results are dropped, and %d of %d bytes are kept", dropped, kept, len(x.texts))
	}
}

func TestFullEndingsAllocateNothing(t *testing.T) {
	var x Endings
	result := make([]byte, 200)
	fill := func() {
		for id := range uint64(bounds.QueueEndingsMax) {
			x.Add("r/a/q", id+1, completion, "group", "key", rows.Value{Inline: result})
		}
	}
	// The first run is not counted, and the average of several is rounded down, which hides an allocation of the runtime.
	if n := testing.AllocsPerRun(10, fill); n != 0 {
		t.Errorf("%v allocations", n)
	}
}
