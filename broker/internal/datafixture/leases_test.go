package main

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/disk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// startLifetime starts a broker in this process, as one lifetime of a cluster.
func startLifetime(dir string, options ...broker.Option) *broker.Broker {
	c, _, err := config.Load(brokerArgs(dir, attemptsMax), environment, io.Discard)
	check(err)
	open := broker.WithDisk(func() (store.Engine, error) {
		return disk.Open(disk.Options{Dir: dir, Limits: &c.Limits, Fail: check})
	})
	return must(broker.Start(context.Background(), c, append(options, open, broker.WithFailover(0))...))
}

// readLeases acquires a lease in each family that wanted lists one for, as early as it is granted.
// The wall clock is at 1970, so only the stored block can make the fencing tokens grow.
func readLeases(dir string, wanted []string, found []facts) {
	tokens := map[uint32]uint64{}
	for _, line := range wanted {
		var family uint32
		var seconds, token uint64
		if _, err := fmt.Sscanf(line, "family %d "+leaseFact, &family, &seconds, &token); err == nil {
			tokens[family] = token
		}
	}
	if len(tokens) == 0 {
		return
	}
	manual := clock.NewManual(time.Unix(0, 0))
	b := startLifetime(dir, broker.WithClock(manual))
	defer b.Close()
	request := must((&wire.LeaseAcquireRequest{Route: leaseRoute, OwnerID: "reader", TTL: 1}).AppendValue(nil))
	for elapsed := time.Duration(0); len(tokens) > 0 && elapsed < time.Minute; elapsed += time.Second {
		for i := range found {
			before, waits := tokens[found[i].number]
			if !waits {
				continue
			}
			c := site(b.Addresses()).dial(found[i].number)
			var reply wire.LeaseAcquireReply
			if value := c.exchange(rawclient.Record(wire.TypeLeaseAcquire, request)); value[0] == 0 {
				check(reply.DecodeValue(value))
				found[i].addLeases(max(elapsed-time.Second, 0), min(before, reply.FencingToken-1))
				delete(tokens, found[i].number)
			}
			c.close()
		}
		manual.Advance(time.Second)
	}
}
