package main

import (
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const (
	owner       = "host-17/4711/8f3a"
	connections = 50
	deep        = 16
	deeper      = 64
	watchers    = 100
	longTTL     = time.Hour
	shortTTL    = time.Second
)

func leaseRows() []row {
	return []row{
		lockRow(claim{Name: "pair", Work: "acquire and release, 50 connections", Operation: "pair"}, pairs(1)),
		lockRow(claim{Name: "pair-64", Work: "acquire and release, 64 deep", Operation: "pair"}, pairs(deeper)),
		{
			claim: claim{Name: "expire-16", Work: "acquire only, leases expire, 16 deep", Peer: "Redis", Operation: "grant"},
			ours:  on(fitzServer, expireFitz), peer: on(redisServer, expireRedis),
		},
		lockRow(claim{Name: "renew-16", Work: "renewals, 16 deep", Operation: "renewal"}, renewals),
		{
			claim: claim{Name: "watch", Work: "one change to 100 watchers, in bursts of 64", Peer: "NATS core", Operation: "delivery"},
			ours:  on(fitzServer, watchFitz), peer: on(natsServer, watchNATS),
		},
	}
}

type verb wire.MessageType

const (
	acquire = verb(wire.TypeLeaseAcquire)
	renew   = verb(wire.TypeLeaseRenew)
	release = verb(wire.TypeLeaseRelease)
)

type lease struct {
	route   string
	seconds uint64 // ttl
	token   uint64
}

// A locker is a raw client of a server that has locks. The same loads run over each.
type locker interface {
	request(verb, *lease)
	flush() error
	reply(verb, *lease) error
}

// exchange sends a request for each lease in one write, and verifies the replies.
func exchange(c locker, v verb, leases []lease) error {
	for i := range leases {
		c.request(v, &leases[i])
	}
	err := c.flush()
	for i := 0; i < len(leases) && err == nil; i++ {
		err = c.reply(v, &leases[i])
	}
	return err
}

func newLeases(prefix string, n int) []lease {
	leases := make([]lease, n)
	for i := range leases {
		leases[i] = lease{route: prefix + strconv.Itoa(i), seconds: uint64(longTTL.Seconds())}
	}
	return leases
}

// lockWork makes the step of one connection, whose routes begin with prefix.
type lockWork func(c locker, prefix string) (step, error)

func lockRow(c claim, work lockWork) row {
	c.Peer = "Redis"
	return row{
		claim: c,
		ours:  on(fitzServer, lockers((*bench).dialFitz, work)),
		peer:  on(redisServer, lockers((*bench).dialRedis, work)),
	}
}

func lockers[L locker](dial func(*bench, *server) (L, error), work lockWork) func(*bench, *server) (*load, error) {
	return func(b *bench, s *server) (*load, error) {
		steps, err := many(connections, func(i int) (step, error) {
			c, err := dial(b, s)
			if err != nil {
				return nil, err
			}
			return work(c, fmt.Sprintf("lease://bench/area-%d/job-", i))
		})
		return &load{server: s, steps: steps}, err
	}
}

// pairs releases in a write of its own, because a release needs the token of the grant.
func pairs(depth int) lockWork {
	return func(c locker, prefix string) (step, error) {
		leases := newLeases(prefix, depth)
		return func() (int, error) {
			if err := exchange(c, acquire, leases); err != nil {
				return 0, err
			}
			return depth, exchange(c, release, leases)
		}, nil
	}
}

func renewals(c locker, prefix string) (step, error) {
	leases := newLeases(prefix, deep)
	return func() (int, error) { return deep, exchange(c, renew, leases) }, exchange(c, acquire, leases)
}

// grants never uses a route again.
func grants(c locker, prefix string) (step, error) {
	leases, route, n := make([]lease, deep), []byte(prefix), int64(0)
	return func() (int, error) {
		for i := range leases {
			n++
			route = strconv.AppendInt(route[:len(prefix)], n, 10)
			leases[i] = lease{route: string(route), seconds: uint64(shortTTL.Seconds())}
		}
		return deep, exchange(c, acquire, leases)
	}, nil
}

// A round begins when removals have caught up with grants. Their rates swing with a period of two ttl, so that a round takes that long.
const (
	expiryLead  = 2 * shortTTL
	expiryRound = 2 * shortTTL
)

func expireFitz(b *bench, s *server) (*load, error) {
	l, err := lockers((*bench).dialFitz, grants)(b, s)
	l.lead, l.least = expiryLead, expiryRound
	l.drain = func() error {
		time.Sleep(shortTTL + bounds.LeaseExpiryLagMs*time.Millisecond)
		return nil
	}
	return l, err
}

func expireRedis(b *bench, s *server) (*load, error) {
	c, err := b.dialRedis(s)
	if err != nil {
		return nil, err
	}
	l, err := lockers((*bench).dialRedis, grants)(b, s)
	l.lead, l.least = expiryLead, expiryRound
	l.drain = func() error { return await("the keys to expire", c.empty) }
	return l, err
}

const watched = "lease://bench/watched/"

func watchFitz(b *bench, s *server) (*load, error) {
	receivers, err := many(watchers, func(int) (func() error, error) {
		c, err := b.dialFitz(s)
		if err == nil {
			_, err = c.call(wire.TypeLeaseSubscribe, &wire.LeaseSubscribeRequest{Selector: watched + "*"})
		}
		return changes(c), err
	})
	if err != nil {
		return nil, err
	}
	c, err := b.dialFitz(s)
	leases, now, then := newLeases(watched+"job-", burst), release, acquire
	return serial(s, b.fanOut(func() error {
		now, then = then, now
		return exchange(c, now, leases)
	}, receivers)), err
}

// changes verifies that revisions grow. It decodes no item, as the receivers of NATS parse no subject.
func changes(c *fitzConn) func() error {
	const revisionAt = 8 // behind the id of the registration
	var last uint64
	return func() error {
		value, err := c.next(wire.TypeLeaseChanged)
		if err != nil {
			return err
		}
		if len(value) < wire.LeaseChangedMinSize || binary.BigEndian.Uint64(value[revisionAt:]) <= last {
			return fmt.Errorf("change %x after revision %d", value, last)
		}
		last = binary.BigEndian.Uint64(value[revisionAt:])
		return nil
	}
}

// subjectOf returns the subject of NATS with the segments of a route or pattern.
func subjectOf(route string) string {
	_, path, _ := strings.Cut(route, "://")
	return strings.ReplaceAll(path, "/", ".")
}

func watchNATS(b *bench, s *server) (*load, error) {
	var subjects, heads [burst]string
	for i, l := range newLeases(watched+"job-", burst) {
		subjects[i] = subjectOf(l.route)
		heads[i] = natsHead(subjects[i], 0)
	}
	receivers, err := many(watchers, func(int) (func() error, error) {
		c, err := b.dialNATS(s, subjectOf(watched+"*"))
		n := 0
		return func() error {
			_, err := c.message(heads[n%burst], 0)
			n++
			return err
		}, err
	})
	if err != nil {
		return nil, err
	}
	c, err := b.dialNATS(s)
	return serial(s, b.fanOut(func() error {
		for _, subject := range subjects {
			c.publish(subject, nil)
		}
		return c.flush()
	}, receivers)), err
}
