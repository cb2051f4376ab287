package tests

import (
	"encoding/binary"
	"sync"
	"testing"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

// N-03, N-12, N-14: of publishers that share a client and fill its window several times, every notice is read in its order or counted as lost.
func TestNoticesAreReadOrCounted(t *testing.T) {
	const publishers, each = 4, 2000
	notices := connect(t, fitztest.Start(t)).Notice()
	sub, err := notices.Subscribe(t.Context(), "notice://*", &fitz.SubscribeOptions{Buffer: 16})
	if err != nil {
		t.Fatal(err)
	}
	var group sync.WaitGroup
	defer group.Wait()
	for p := range byte(publishers) {
		group.Go(func() {
			body := []byte{p, 0, 0} // used again at once
			for i := range uint16(each) {
				if err := notices.Publish(t.Context(), "notice://a", binary.BigEndian.AppendUint16(body[:1], i+1)); err != nil {
					t.Error(err)
				}
			}
			if refusals, err := notices.Flush(t.Context()); len(refusals) > 0 || err != nil {
				t.Error(refusals, err)
			}
		})
	}
	var last [publishers]uint16
	for seen := uint64(0); seen != publishers*each; {
		switch n, err := sub.Next(t.Context()); {
		case err != nil:
			t.Fatal(err)
		case n.Gap != nil:
			seen += n.Gap.Lost
		case binary.BigEndian.Uint16(n.Body[1:]) <= last[n.Body[0]]:
			t.Fatalf("%x after %v", n.Body, last)
		default:
			last[n.Body[0]] = binary.BigEndian.Uint16(n.Body[1:])
			seen++
		}
	}
	_ = sub.Close()
	_, err = sub.Next(t.Context())
	wantCode(t, err, fitz.ErrConnClosed)
}
