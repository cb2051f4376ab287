package store_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/broker/stream"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// lose removes the rows that are chosen, repairs the rest as fitzd salvage does, starts anew, and returns the list of losses.
func lose(w *storetest.World, chosen func(key []byte) bool) string {
	var batch store.Batch
	w.Settle()
	for key := range w.Store.Scan([]byte{1}, []byte{0xff}, false, new(error)) {
		if chosen(key) {
			batch.Delete([]byte(string(key)))
		}
	}
	return strings.Join(w.Repair(batch), "\n")
}

// ST-16: whichever rows are lost, the repaired data keeps every invariant, also after more writes and retention.
//
//fitz:tier bulky
func TestRepairOfAnyRows(t *testing.T) {
	for seed := range uint64(25) {
		w := storetest.New(t, storetest.Options{Seed: seed, Limits: func(l *bounds.Limits) { l.QueueAttemptsMax = 3 }})
		writeEveryLayout(t, w)
		random := rand.New(rand.NewPCG(seed, 0))
		lost := lose(w, func([]byte) bool { return random.Uint64N(25) < seed })
		if seed == 0 && lost != "" {
			t.Errorf("intact data loses %s", lost)
		}
		w.Check()
		s := w.Session()
		s.FamilyNumber = 0x0102
		appendTo(t, s, "stream://r/a/s", "more")
		w.Check()
		w.Retain(stream.Rules{must(stream.ParseRule("stream://**", "age=1s"))})
		w.Restart(time.Minute)
		w.Advance(time.Second)
		w.Check()
		w.Close()
	}
}

func appendTo(t *testing.T, s *storetest.Session, route string, bodies ...string) {
	t.Helper()
	request := &wire.StreamAppendBatchRequest{Route: route, Sync: true}
	for _, body := range bodies {
		request.Records = append(request.Records, wire.StreamNewRecord{Body: []byte(body)})
	}
	if code := s.Call(wire.TypeStreamAppendBatch, request, nil); code != 0 {
		t.Fatal(code)
	}
}

// ST-16: records keep their offsets, readers learn of the gaps, and the list names each lost record and message.
func TestRepairNamesWhatIsLost(t *testing.T) {
	w := storetest.New(t, storetest.Options{})
	s := w.Session()
	appendTo(t, s, "stream://r/a/s", "a", "b", "c", "d", "e")
	var ids [3]wire.QueueEnqueueReply
	for i := range ids {
		s.Call(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: "queue://r/a/q", Body: []byte{'x' + byte(i)}}, &ids[i])
	}
	gone := map[string]bool{
		string(store.StreamRecords.At(1, "r/a/s", 1)): true, string(store.StreamRecords.At(1, "r/a/s", 4)): true,
		string(store.QueueBodies.At(1, "", ids[0].MessageID)): true, string(store.QueueMessages.At(1, "r/a/q", ids[1].MessageID)): true,
	}
	want := fmt.Sprintf(`tenant 1, "queue://r/a/q" message %d
tenant 1, the queue of message %d; its body is a dead letter of queue://lost/and/found
tenant 1, "stream://r/a/s" offsets 1 to 1
tenant 1, "stream://r/a/s" offsets 4 to 4`, ids[0].MessageID, ids[1].MessageID)
	if lost := lose(w, func(key []byte) bool { return gone[string(key)] }); lost != want {
		t.Errorf("the list is\n%s\nwant\n%s", lost, want)
	}
	w.Check()
	if gap, _, _ := w.Store.Get([]byte("g\x00\x00\x00\x01r/a/s\x00")); string(gap) != "\x05" { // no broker writes it, so it is pinned here
		t.Errorf("the stored gap is %q", gap)
	}
	s = w.Session()
	for _, selector := range []string{"stream://r/a/s", "stream://**"} {
		var page wire.StreamFetchReply
		s.Call(wire.TypeStreamFetch, &wire.StreamFetchRequest{Selector: selector, Limit: 10}, &page)
		if len(page.Records) != 3 || page.Removed != 2 || page.Next != 5 {
			t.Errorf("%s: %+v", selector, page)
		}
	}
	var found wire.QueueReadBodyReply
	s.Call(wire.TypeQueueReadBody, &wire.QueueReadBodyRequest{Route: "queue://lost/and/found", MessageID: ids[1].MessageID}, &found)
	if string(found.Body) != "y" {
		t.Errorf("the body without a queue is %q", found.Body)
	}
	s.Call(wire.TypeStreamDelete, &wire.StreamDeleteRequest{Route: "stream://r/a/s"}, nil)
	w.Advance(time.Minute)
	if _, stays, _ := w.Store.Get(store.StreamHeads.Key(1, "r/a/s", nil)); stays {
		t.Error("the deletion of a stream that ends in a gap does not finish")
	}
	w.Check()
}
