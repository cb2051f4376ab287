package kv_test

import (
	"bytes"
	"encoding/binary"
	"flag"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/kv"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

var scanKeys = flag.Int("keys", 5000, "keys of TestScanWhileOthersWrite")

// K-10, K-11 over committed pairs, own writes and deleted ranges.
func TestScanBounds(t *testing.T) {
	_, c := start(t, nil)
	for _, key := range "acxye" {
		c.write(string(key), "")
	}
	x := c.begin(readWrite)
	c.expect(0, x.send(wire.TypeKVDeleteRange, "d", "z"), nil)
	for _, key := range "bcd" {
		c.expect(0, x.put(string(key), ""), nil)
	}
	for _, row := range []struct {
		start, end         string // empty: open
		reverse, exclusive bool
		limit              uint32
		want               string // with + for has_more
	}{
		{want: "abcd"}, {reverse: true, want: "dcba"}, {exclusive: true, want: "abcd"},
		{start: "b", end: "d", want: "bc"}, {start: "d", end: "b", reverse: true, want: "dc"},
		{start: "b", exclusive: true, want: "cd"}, {start: "b", exclusive: true, reverse: true, want: "a"},
		{start: "z", end: "a"}, {start: "a", end: "z", reverse: true}, {start: "b", end: "b"}, {start: "b", end: "b", reverse: true},
		{limit: 3, want: "abc+"}, {limit: 4, want: "abcd"}, {limit: 1, reverse: true, want: "d+"}, {limit: math.MaxUint32, want: "abcd"},
	} {
		page, got := x.scan(wire.KVScanRequest{
			Start: []byte(row.start), HasStart: row.start != "", End: []byte(row.end), HasEnd: row.end != "",
			Reverse: row.reverse, StartExclusive: row.exclusive, Limit: row.limit, HasLimit: true,
		}), ""
		for _, pair := range page.Pairs {
			got += string(pair.Key)
		}
		if page.HasMore {
			got += "+"
		}
		if got != row.want {
			t.Errorf("%+v: %q", row, got)
		}
	}
}

// K-03, K-11, K-12: each form of continuation finds every key of one moment once, in full pages, while another session rewrites them.
func TestScanWhileOthersWrite(t *testing.T) {
	w := storetest.New(t, storetest.Options{Limits: func(l *bounds.Limits) { l.StorageMemtableBytes = 1 << 20 }})
	writer, n := connect(t, w), *scanKeys
	key := func(i int) string { return string(binary.BigEndian.AppendUint32(nil, uint32(i))) }
	for from := 0; from < n; from += 10_000 {
		x := writer.begin(readWrite)
		for i := from; i < min(from+10_000, n); i++ {
			x.expect(0, x.put(key(i), key(i)), nil)
		}
		x.expect(0, x.commit(), nil)
	}
	reader, random := connect(t, w).begin(readOnly), rand.New(rand.NewPCG(0, 0))
	rewrite := func() *storetest.Request {
		x, at := writer.begin(readWrite), random.IntN(n)
		x.expect(0, x.send(wire.TypeKVDeleteRange, key(at), key(at+100)), nil)
		for range 20 {
			x.expect(0, x.put(key(random.IntN(n))+strings.Repeat("\x00", random.IntN(2)), strings.Repeat("new", 300)), nil)
		}
		return x.commit() // the store writes it while the next page is read
	}
	for _, request := range []wire.KVScanRequest{{}, {StartExclusive: true}, {StartExclusive: true, Reverse: true}} {
		seen := 0
		for more := true; more; {
			commit, page := rewrite(), reader.scan(request)
			for _, pair := range page.Pairs {
				want := key(seen)
				if seen++; request.Reverse {
					want = key(n - seen)
				}
				if string(pair.Key) != want || string(pair.Value) != want {
					t.Fatalf("%x has %.9q, want the key %x", pair.Key, pair.Value, want)
				}
			}
			if more = page.HasMore; more != (seen < n) || more && len(page.Pairs) != bounds.KVScanPageMax {
				t.Fatalf("a page of %d after %d keys, more: %t", len(page.Pairs), seen, more)
			}
			if request.Start, request.HasStart = page.Pairs[len(page.Pairs)-1].Key, true; !request.StartExclusive {
				request.Start = append(request.Start, 0)
			}
			writer.expect(0, commit, nil)
		}
	}
}

// K-13: a limit of eight bytes becomes one of four, and no other value changes, also when it is cut short.
func TestNarrowLimit(t *testing.T) {
	for _, request := range []wire.KVScanRequest{{}, {HasStart: true, Start: []byte("a"), Reverse: true}, {HasEnd: true, StartExclusive: true}} {
		for limit, narrowed := range map[uint64]uint32{0: 0, 7: 7, math.MaxUint32 + 1: math.MaxUint32} {
			request.Route, request.HasLimit, request.Limit = route, true, 0xA1A2A3A4
			before, after, _ := bytes.Cut(domain.Encode(&request), []byte("\xa1\xa2\xa3\xa4"))
			request.Limit = narrowed
			wide, narrow := slices.Concat(before, binary.BigEndian.AppendUint64(nil, limit), after), domain.Encode(&request)
			if got := kv.NarrowLimit(wide); !bytes.Equal(got, narrow) {
				t.Errorf("%x becomes %x, want %x", wide, got, narrow)
			}
			for n := range len(narrow) + 1 {
				if got := kv.NarrowLimit(narrow[:n]); !bytes.Equal(got, narrow[:n]) {
					t.Errorf("%x becomes %x", narrow[:n], got)
				}
			}
		}
	}
}
