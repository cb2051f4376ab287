package e2e_test

import (
	"time"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// checkConsole asks for the paths that show health, traffic and sessions.
func (d *described) checkConsole() {
	t, now := d.t, clock.NewManual(time.Unix(1e9, 0))
	t.Helper()
	b := startWith(t, "", []broker.Option{broker.WithClock(now)}, "--limit", "queues_per_family_max=1")
	at, c := adminAddress(b), connectTCP(t, b)
	enqueueCopies(t, c, 1, wire.QueueEnqueueRequest{Route: jobQueue})
	serveCalls(c, "rpc://a/*", 1)
	now.Advance(5 * time.Second)
	_, listed := get(t, at, settings.AdminPathSessions, "")
	var id string
	for _, item := range decoded(t, []byte(listed)).(map[string]any)["sessions"].([]any) {
		id = item.(map[string]any)["id"].(string)
	}
	for path, queries := range map[string]struct{ right, wrong string }{
		settings.AdminPathSessions:        {"?family=1", "?family=0"},
		settings.AdminPathSessionHoldings: {"?id=" + id, "?id=7"},
		settings.AdminPathRPCRoutes:       {"?family=1&pattern=rpc://**", "?pattern=rpc://**"},
		settings.AdminPathHistory:         {"?after=0", "?after=-1"},
	} {
		d.check(path, asked(t, at, path+queries.right, ""), false)
		d.check(path, asked(t, at, path+queries.wrong, ""), true)
	}
	d.check(settings.AdminPathOverview, asked(t, at, settings.AdminPathOverview, ""), false)
	d.check(settings.AdminPathSessionHoldings, asked(t, at, settings.AdminPathSessionHoldings+"?id=0000000000000000", ""), true)
}
