package main

import (
	"errors"
	"sync"
	"time"

	"github.com/fitzwire/fitz/generated/go/wire"
)

const (
	fleetLeases  = 10_000 // that are held beside a load which is listed or observed
	listInterval = time.Second
	openRate     = 8000 // writes a second
)

// conditionRows repeat the plainest loads under the conditions of production.
func conditionRows() []row {
	const atLeader = "Fitz, at the leader"
	pair, pair64 := lockers((*bench).dialFitz, pairs(1)), lockers((*bench).dialFitz, pairs(deeper))
	put, set := writing(putFitz, crowd, 1), writing(setRedis, crowd, 1)
	send := writing(fitzSystem.dial, crowd, 1)
	slow := func(c claim, ours, peer loader) row {
		c.Work, c.Peer, c.Operation, c.Durable = c.Work+", fsync of 1 ms", redisSynced, "write", true
		return row{claim: c, ours: onSlowDisk(fitzServer, ours), peer: onSlowDisk(flushing+redisServer, peer)}
	}
	return []row{
		{
			claim: claim{Name: "listed-pair-64", Work: "acquire and release, 64 deep, while three kinds of selector are listed",
				Peer: "Fitz, no lister", Operation: "pair"},
			ours: on(fitzServer, withLister(pair64, oneArea+"*", "lease://*/area-1/*", "lease://*/*/job-7")), peer: on(fitzServer, withLister(pair64)),
		},
		{
			claim: claim{Name: "observed-pair", Work: "acquire and release, while an observer follows every change",
				Peer: "Fitz, no observer", Operation: "pair"},
			ours: on(fitzServer, withObserver(pair)), peer: on(fitzServer, withLister(pair)),
		},
		{
			claim: claim{Name: "tls-pair", Work: "acquire and release, with TLS and a JWT", Peer: "Redis, TLS", Operation: "pair"},
			ours:  securely(fitzServer, pair), peer: securely(redisServer, lockers((*bench).dialRedis, pairs(1))),
		},
		{
			claim: claim{Name: "tls-kv", Work: "one PUT with sync, 64 clients, with TLS and a JWT", Peer: "Redis, TLS, fsync",
				Operation: "write", Durable: true},
			ours: securely(fitzServer, put), peer: securely(flushing+redisServer, set),
		},
		{
			claim: claim{Name: "follower-pair", Work: "acquire and release through a follower", Peer: atLeader, Operation: "pair"},
			ours:  atMember(fitzSystem, 1, pair), peer: atMember(fitzSystem, 0, pair),
		},
		{
			claim: claim{Name: "follower-64", Work: "replicated writes through a follower, 64 clients", Peer: atLeader, Operation: "write", Durable: true},
			ours:  atMember(fitzSystem, 1, send), peer: atMember(fitzSystem, 0, send),
		},
		slow(claim{Name: "slow-kv", Work: "one PUT with sync, 64 clients"}, put, set),
		slow(claim{Name: "slow-queue", Work: "64 senders of one queue"},
			writing(sharedPlace(enqueueFitz), crowd, 1), writing(sharedPlace(addSharedRedis), crowd, 1)),
		slow(claim{Name: "slow-lone", Work: "one PUT with sync, 1 client"}, writing(putFitz, 1, 1), writing(setRedis, 1, 1)),
		slow(claim{Name: "slow-open", Work: "p99 of 8,000 PUTs a second", Timed: true, Tail: true, Load: openRate},
			openLoad(put), openLoad(set)),
	}
}

// openLoad makes the writers of a load keep to openRate, whenever their replies come, and times each write.
func openLoad(prepare loader) loader {
	return func(b *bench, s *server) (*load, error) {
		l, err := prepare(b, s)
		if err != nil {
			return nil, err
		}
		interval := time.Duration(len(l.steps)) * time.Second / openRate
		var noting sync.Mutex
		for i, write := range l.steps {
			l.steps[i] = func() (int, error) {
				began := time.Now()
				n, err := write()
				took := time.Since(began)
				noting.Lock()
				defer noting.Unlock()
				for ; took > 0; took -= interval { // it also counts for the writes that were due meanwhile
					l.delays.note(took)
				}
				return n, err
			}
		}
		l.steps, l.delays = paced(l.steps, interval), new(delays)
		return l, nil
	}
}

// withLister adds fleetLeases to a load, and a client that reads all pages of the selectors once in listInterval.
func withLister(prepare loader, selectors ...string) loader {
	return func(b *bench, s *server) (*load, error) {
		_, fillErr := b.fill(s, 0, fleetLeases, pagedRoute)
		c, dialErr := b.dialFitz(s)
		l, err := prepare(b, s)
		if err := errors.Join(fillErr, dialErr, err); err != nil {
			return nil, err
		}
		var due time.Time
		l.least = b.times(float64(listInterval) / float64(defaultRound))
		l.steps = append(l.steps, func() (int, error) {
			if time.Now().Before(due) {
				time.Sleep(probePause) // and no longer, because the round ends with its last step
				return 0, nil
			}
			due = time.Now().Add(listInterval)
			return 0, c.listEach(selectors)
		})
		return l, nil
	}
}

// listEach reads all pages of each selector, which must match some lease.
func (c *fitzConn) listEach(selectors []string) error {
	for _, selector := range selectors {
		query, page, items := wire.LeaseListRequest{Selector: selector, Limit: pageSize}, new(wire.LeaseListReplyView), 0
		for more := true; more; more = page.HasNext {
			c.ask(wire.TypeLeaseList, &query, page)
			if err := c.settle(); err != nil {
				return err
			}
			query.Cursor, query.HasCursor = page.Next.Owned(), page.HasNext
			items += page.Items.Len()
		}
		if items == 0 {
			return errors.New("no lease matches " + selector)
		}
	}
	return nil
}

// withObserver adds fleetLeases to a load, and an observer of the Go SDK that lists and watches all leases.
func withObserver(prepare loader) loader {
	return func(b *bench, s *server) (*load, error) {
		l, loadErr := withLister(prepare)(b, s)
		c, err := b.connectSDK(s)
		if err := errors.Join(loadErr, err); err != nil {
			return nil, err
		}
		observer, err := c.Lease().Observe("lease://**", nil)
		if err != nil {
			return nil, err
		}
		l.drain = func() error { // every pair of the round has ended
			return await("the observer to catch up", func() (bool, error) {
				held, listed := observer.Snapshot()
				return listed && held.Len() == fleetLeases, b.ctx.Err()
			})
		}
		return l, observer.Ready(b.ctx)
	}
}
