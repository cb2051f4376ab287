package kv_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// page asks for the next page without waiting, and applies it to a view.
func (x *watch) page(v view) (reply wire.KVChangesReply) {
	x.Helper()
	request := &wire.KVChangesRequest{Route: x.route, Prefix: []byte(x.prefix), Cursor: x.cursor, Paged: true, HasPaged: true}
	x.expect(0, x.Send(wire.TypeKVChanges, request), &reply)
	for _, p := range reply.Pairs {
		v[string(p.Key)] = string(p.Value)
	}
	for _, k := range reply.Removed {
		delete(v, string(k.Key))
	}
	x.cursor = reply.Cursor
	return reply
}

func (c client) watchPages() *watch {
	c.Helper()
	x := &watch{client: c}
	x.page(nil)
	return x
}

// putAll gives count keys one value in a transaction.
func (c client) putAll(count int, value string) {
	c.Helper()
	x := c.begin(readWrite)
	for i := range count {
		c.expect(0, x.put(fmt.Sprint(i), value), nil)
	}
	c.expect(0, x.commit(), nil)
}

// K-55
func TestLargeTransactionComesInPages(t *testing.T) {
	for count, size := range map[int]int{200: 1000, bounds.KVChangesPageMax + 1: 0, 30: 40000} {
		_, c := start(t, nil)
		x, unpaged, seen := c.watchPages(), c.watch(""), view{}
		c.putAll(count, strings.Repeat("v", size))
		pages, pairs := 0, 0
		for more := true; more; pages++ {
			reply := x.page(seen)
			more, pairs = reply.More, pairs+len(reply.Pairs)
		}
		if pages < 2 || pairs != count || len(seen) != count {
			t.Errorf("%d pages have %d pairs of %d keys, want %d", pages, pairs, len(seen), count)
		}
		unpaged.expectNow(reset) // a page would show it half a transaction
	}
}

// K-55
func TestPagesShowOneMoment(t *testing.T) {
	_, c := start(t, nil)
	random := rand.New(rand.NewPCG(1, 1))
	x, seen, stored := c.watchPages(), view{}, view{}
	write := func(keys int) {
		tx := c.begin(readWrite)
		for range keys {
			key, value := fmt.Sprint(random.IntN(60)), strings.Repeat(fmt.Sprint(random.IntN(10)), 9000)
			if random.IntN(4) == 0 {
				c.expect(0, tx.send(wire.TypeKVDelete, key), nil)
				delete(stored, key)
			} else {
				c.expect(0, tx.put(key, value), nil)
				stored[key] = value
			}
		}
		c.expect(0, tx.commit(), nil)
	}
	for round := range 20 {
		for write(30); x.page(seen).More; {
			write(2)
		}
		if !maps.Equal(seen, stored) {
			t.Fatalf("round %d: the view of %d keys differs from the %d stored ones", round, len(seen), len(stored))
		}
	}
}

// K-55
func TestWatcherThatCannotCatchUpScans(t *testing.T) {
	_, c := start(t, nil)
	x := c.watchPages()
	for range 20 {
		c.putAll(3, strings.Repeat("v", 30000))
		if x.page(view{}).Reset {
			return
		}
	}
	t.Error("the watcher gets pages without end")
}

// K-55
func TestPagesAreForgottenWithAge(t *testing.T) {
	w, c := start(t, func(l *bounds.Limits) { l.KVWatchIdleMs = 1000 })
	x := c.watchPages()
	c.putAll(3, strings.Repeat("v", 30000))
	w.Advance(990 * time.Millisecond)
	if timely := *x; !timely.page(view{}).More {
		t.Error("recent changes are forgotten")
	}
	w.Advance(10 * time.Millisecond)
	if !x.page(view{}).Reset {
		t.Error("old changes beyond one reply still take memory")
	}
}
