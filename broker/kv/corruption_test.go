package kv_test

import (
	"errors"
	"testing"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	routes "github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// ST-13: a corrupt pair is never taken for absent, and its neighbours and its transaction stay usable.
func TestCorruptPairFailsOnlyItsReads(t *testing.T) {
	w, c := start(t, nil)
	for _, key := range []string{"a", "b", "c"} {
		c.write(key, "value")
	}
	w.Corrupt(store.KVRows.Key(1, "r/a/k", []byte("b")))
	for _, mode := range []wire.KVTxMode{readOnly, readWrite} {
		x := c.begin(mode)
		if mode == readWrite {
			x.expect(wire.CodeStorageCorrupt, x.send(wire.TypeKVInsert, "b", "new"), nil)
			x.expect(0, x.put("bb", "not before b"), nil)
		}
		x.expect(wire.CodeStorageCorrupt, x.send(wire.TypeKVGet, "b"), nil)
		x.expectValue("c", "value")
		if page := x.scan(wire.KVScanRequest{}); len(page.Pairs) != 1 || !page.HasMore {
			t.Errorf("the page in front of it is %+v", page)
		}
		next := &wire.KVScanRequest{Tx: x.id, Route: route, HasStart: true, Start: []byte("a"), StartExclusive: true}
		x.expect(wire.CodeStorageCorrupt, x.Send(wire.TypeKVScan, next), nil)
		x.expect(0, x.commit(), nil)
	}
	all, _ := routes.KV.ParseSelector("kv://**")
	err := storetest.KV(w).Routes(t.Context(), 1, all, func(item adminapi.KVRoute) bool {
		t.Errorf("%+v is listed without all its keys", item)
		return true
	})
	if !errors.As(err, new(*store.Corruption)) {
		t.Errorf("the listing ends with %v", err)
	}
}
