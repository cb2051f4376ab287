//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/devtoken"
)

// The second family has a listener of its own. The load is anonymous, and so in family 1.
const (
	floodListener = "listeners[0]"
	floodSecret   = "the secret of the soak's second family"
	floodQueue    = "queue://flood/jobs/all"
	floodBytes    = 60_000
)

// floodConfig lowers the shared limits so that filling them hides no leak. An eighth of each is enough for the load.
const floodConfig = `
auth: anonymous
admin_open_reads: true
listeners: [{transport: tcp, address: "127.0.0.1:0", auth: token}]
families: 2
family_map: {flood: 2}
storage_quota: {2: 2MiB}
limits: {lease_snapshots_max: 1024, rpc_running_max: 4096, kv_tx_total_bytes_max: 8MiB, stream_batch_total_bytes_max: 8MiB}
`

// A flood takes all that the second family can get of a domain. fill runs in one new session after the other until it
// returns a rejection, which should contain the limit.
type flood struct {
	domain, limit string
	fill          func(c *flooder, n int) error
}

var floods = []flood{
	{"leases", "lease_snapshots_max", (*flooder).list},
	{"notices", wire.TextTotalSubscriptionLimit(bounds.SubsPerSessionMax), (*flooder).publish},
	{"RPC", "too many calls are waiting", (*flooder).call},
	{"KV", "kv_tx_total_bytes_max", (*flooder).put},
	{"queues", "storage_quota", (*flooder).enqueue},
	{"streams", "stream_batch_total_bytes_max", (*flooder).append},
	{"schedules", "storage_quota", (*flooder).define},
}

func (f flood) name() string { return "floods of " + f.domain }

// A rejection is an error response to the second family, which needs no excuse.
type rejection string

func (r rejection) Error() string { return string(r) }

// flood floods each domain in turn until ctx ends.
func (l *lifetime) flood(ctx context.Context) error {
	for {
		f := floods[l.flooded%len(floods)]
		l.flooded++
		if err := errors.Join(l.floodOnce(ctx, f), l.removeFloodData(ctx), sleep(ctx, l.faultEvery/3)); err != nil {
			return fmt.Errorf("%s: %w", f.name(), err)
		}
	}
}

// floodOnce fills a limit and keeps it full for a while. A fault can end it early with another rejection.
func (l *lifetime) floodOnce(ctx context.Context, f flood) error {
	const sessionsMax = 100
	return l.asSecondFamily(ctx, func(connect func() (*flooder, error)) error {
		for n := range sessionsMax {
			c, err := connect()
			if err == nil {
				err = f.fill(c, n)
			}
			if r := rejection(""); errors.As(err, &r) {
				if strings.Contains(r.Error(), f.limit) {
					l.done.add(f.name())
				}
				return sleep(ctx, l.faultEvery/3)
			}
			if err != nil {
				return err
			}
		}
		return fmt.Errorf("%d sessions have not reached %q", sessionsMax, f.limit)
	})
}

// removeFloodData completes the second family's messages and cancels its schedules, as far as the broker lets it.
func (l *lifetime) removeFloodData(ctx context.Context) error {
	return l.asSecondFamily(ctx, func(connect func() (*flooder, error)) error {
		c, err := connect()
		if err == nil {
			err = c.cancelAll()
		}
		if err == nil {
			err = c.drain()
		}
		if errors.As(err, new(rejection)) {
			return nil // a slow disk; the next call removes the rest
		}
		return err
	})
}

// judgeFloods fails unless every domain was filled to its limit at least once.
func judgeFloods(done reading) (err error) {
	for _, f := range floods {
		fmt.Printf("%s: %.0f, at least 1\n", f.name(), done[f.name()])
		if done[f.name()] == 0 {
			err = errors.Join(err, fmt.Errorf("none of the %s has reached %q", f.name(), f.limit))
		}
	}
	return err
}

// asSecondFamily runs f, and then closes the sessions that it has opened.
func (l *lifetime) asSecondFamily(ctx context.Context, f func(connect func() (*flooder, error)) error) error {
	var listening sync.WaitGroup
	defer listening.Wait()
	ctx, disconnect := context.WithCancel(ctx)
	defer disconnect()
	token, err := devtoken.Mint([]byte(floodSecret), devtoken.Claims{
		Subject: "flood", Audience: []string{settings.DevelopmentAudience}, Expires: time.Now().Add(time.Hour), Family: "flood",
		Permissions: []string{"lease://**", "notice://**", "rpc://**", "kv://**", "queue://**", "stream://**", "schedule://**"},
	})
	if err != nil {
		return err
	}
	return f(func() (*flooder, error) {
		c := &flooder{client: client{token: token}}
		if err := c.dial(ctx, l.broker.addresses[floodListener], false); err != nil {
			return nil, err
		}
		listening.Go(func() { c.listen(ctx, c.pushed) })
		return c, c.greet()
	})
}
