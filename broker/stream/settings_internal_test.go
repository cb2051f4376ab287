package stream

import (
	"fmt"
	"sync"
	"testing"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/generated/go/route"
)

// Reads, consumers and retention look up settings at the same time. With another stream's limits
// they would skip or remove records that must be kept.
func TestConcurrentLookupsFindTheirOwnSetting(t *testing.T) {
	all := settings{byPath: domain.NewTable[setting]()}
	var readers sync.WaitGroup
	defer readers.Wait()
	for i := range uint64(4) {
		r, ok := domain.RouteOf(&route.Stream, fmt.Sprint("acme/app/s", i))
		if !ok {
			t.Fatal("the route is invalid")
		}
		own := setting{route: r, bytes: i + 1}
		all.put(own)
		readers.Go(func() {
			for range 50_000 {
				if got := all.of(r.Path()); got.bytes != own.bytes {
					t.Errorf("%s has max_bytes %d, want %d", r.Path(), got.bytes, own.bytes)
					return
				}
			}
		})
	}
}
