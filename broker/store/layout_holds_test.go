package store_test

import (
	"testing"

	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// writeHoldLayouts stores a held key whose duration outlasts the rest of the history, and one whose value has changed.
func writeHoldLayouts(t *testing.T, s *storetest.Session) {
	request := &wire.KVHoldRequest{
		Route: "kv://r/a/k", Key: []byte("held"), Value: []byte("leader"), TTL: 3_000_000,
		Holder: [16]byte{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16},
	}
	if code := s.Call(wire.TypeKVHold, request, nil); code != 0 {
		t.Fatalf("%v: %v", wire.TypeKVHold, code)
	}
	request.Key = []byte("updated")
	if code := s.Call(wire.TypeKVHold, request, nil); code != 0 {
		t.Fatalf("%v: %v", wire.TypeKVHold, code)
	}
	update := &wire.KVWriteRequest{
		Route: request.Route, Key: request.Key, Value: []byte("ready"), Sync: true, Holder: request.Holder, HasHolder: true,
	}
	if code := s.Call(wire.TypeKVWrite, update, nil); code != 0 {
		t.Fatalf("%v: %v", wire.TypeKVWrite, code)
	}
}
