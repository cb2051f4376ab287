package main

import (
	"time"

	"github.com/fitzwire/fitz/generated/go/wire"
)

const leaseRoute = "lease://acme/app/leader"

// leaseTTL is below the idle timeout, so it becomes the family's horizon.
func leaseTTL(family uint32) uint64 { return 3 + uint64(family)%7 }

// acquireLeases gives each family a holder, on the connection that stays open until the kill.
func (w *workload) acquireLeases() {
	for _, f := range w.families {
		var reply wire.LeaseAcquireReply
		f.inFlight.call(wire.TypeLeaseAcquire, &wire.LeaseAcquireRequest{Route: leaseRoute, OwnerID: "fixture", TTL: leaseTTL(f.number)}, &reply)
		f.fencingToken = reply.FencingToken
	}
}

const leaseFact = "leases are withheld for %d seconds, and fencing tokens continue above %d"

func (f *facts) addLeases(withheld time.Duration, token uint64) {
	f.add(leaseFact, int(withheld.Seconds()), token)
}
