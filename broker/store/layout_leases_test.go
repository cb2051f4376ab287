package store_test

import (
	"testing"

	"github.com/fitzwire/fitz/broker/lease"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// holder is a session that only acquires a free lease.
type holder struct{ *storetest.Session }

func (holder) Incarnation() uint64          { return 1 }
func (holder) Reply(peer.Call, []byte) bool { return true }

// writeLeaseLayouts stores a horizon and a block of fencing tokens, as a cluster's leader does.
func writeLeaseLayouts(t *testing.T, w *storetest.World, family uint32) {
	d := lease.New(lease.Options{Limits: w.Limits, Families: 1, Clock: w.Clock})
	if err := d.Failover(w.Store, 0).Load(); err != nil {
		t.Fatal(err)
	}
	s := holder{w.Session()}
	s.FamilyNumber = family
	request := wire.LeaseAcquireRequestView{OwnerID: []byte("owner"), TTL: 7}
	d.Acquire(s, peer.Call{Type: wire.TypeLeaseAcquire}, must(route.Lease.ParseRoute("lease://r/a/l")), request)
}
