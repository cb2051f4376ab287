package lease

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/arg"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
	"github.com/fitzwire/fitz/tools/internal/cli/watch"
)

type lsCmd struct {
	Selector string `arg:"" optional:"" default:"lease://**" help:"lease://realm/area/resource, where * matches one segment and ** any number."`
}

// listAttempts is how often a listing that has shown nothing yet is started (L-69).
const listAttempts = 3

// Run lists what matches. Pages are shown as they arrive.
func (c *lsCmd) Run(a *cli.App) error {
	if err := arg.CheckSelector(&route.Lease, c.Selector); err != nil {
		return err
	}
	return a.RunRead(func(ctx context.Context, client *fitz.Client) error { return c.list(ctx, a, client) })
}

func (c *lsCmd) list(ctx context.Context, a *cli.App, client *fitz.Client) error {
	shown := false
	for attempt := 1; ; attempt++ {
		err := listLeases(ctx, a, client.Lease().List(c.Selector, nil), &shown)
		if shown || attempt == listAttempts || fitz.CodeOf(err) != fitz.CodeLeaseInvalidListCursor {
			return err
		}
	}
}

func listLeases(ctx context.Context, a *cli.App, pager *fitz.Pager[fitz.LeaseEntry], shown *bool) error {
	first := true
	for page, err := range pager.Pages(ctx) {
		if err != nil {
			return err
		}
		*shown = *shown || len(page.Items) > 0
		if err := showPage(a, page.Items, first); err != nil {
			return err
		}
		first = false
	}
	return nil
}

// showPage prints one page. The head is above the first.
func showPage(a *cli.App, page []fitz.LeaseEntry, first bool) error {
	if a.JSON {
		for _, item := range page {
			if err := a.PrintJSON(a.Stdout, watch.ItemForJSON(item)); err != nil {
				return err
			}
		}
		return nil
	}
	lines := watch.Table(page, time.Now())
	if !first {
		lines = lines[1:]
	}
	for _, line := range lines {
		if err := a.Print(line); err != nil {
			return err
		}
	}
	return nil
}

type queryCmd struct {
	Route string `arg:"" help:"lease://realm/area/resource"`
}

// jsonQuery is the answer of a query for programs.
type jsonQuery struct {
	Route            string  `json:"route"`
	Held             bool    `json:"held"`
	OwnerID          *string `json:"owner_id,omitempty"`
	TTLRemainingSecs *uint64 `json:"ttl_remaining_secs,omitempty"`
	PendingWaiters   uint32  `json:"pending_waiters"`
}

// Run reports who holds the route.
func (c *queryCmd) Run(a *cli.App) error {
	if err := arg.CheckRoute(&route.Lease, c.Route); err != nil {
		return err
	}
	return a.RunRead(func(ctx context.Context, client *fitz.Client) error { return c.query(ctx, a, client) })
}

func (c *queryCmd) query(ctx context.Context, a *cli.App, client *fitz.Client) error {
	info, err := client.Lease().Query(ctx, c.Route)
	if err != nil {
		return err
	}
	return showQuery(a, c.Route, info)
}

func showQuery(a *cli.App, r string, info fitz.LeaseInfo) error {
	left := uint64(info.TTLRemaining / time.Second)
	if a.JSON {
		out := jsonQuery{Route: r, Held: info.Held, PendingWaiters: info.PendingWaiters}
		if info.Held {
			out.OwnerID, out.TTLRemainingSecs = &info.OwnerID, &left
		}
		return a.PrintJSON(a.Stdout, out)
	}
	waiters := ", " + strconv.FormatUint(uint64(info.PendingWaiters), 10) + " waiting"
	if !info.Held {
		return a.Print(display.Text(r) + "  free" + waiters)
	}
	return a.Print(fmt.Sprintf("%s  held by %s for %d s more%s", display.Text(r), display.Text(info.OwnerID), left, waiters))
}

type watchCmd struct {
	Selector string `arg:"" help:"lease://realm/area/resource, where * matches one segment and ** any number."`
}

// Help is the long help text.
func (*watchCmd) Help() string {
	return `On a terminal the view is a live table. Otherwise each change is one line: added, changed, removed, stale or fresh.
The view is advisory: only the broker decides who holds a lease. After a gap it is marked stale until it is complete again.
While listings fail and are retried, the reason is shown above the table, or on standard error.`
}

// Run shows the view until interrupted.
func (c *watchCmd) Run(a *cli.App) error {
	if err := arg.CheckSelector(&route.Lease, c.Selector); err != nil {
		return err
	}
	return a.RunFollow(0, func(ctx context.Context, client *fitz.Client) error { return c.watch(ctx, a, client) })
}

// watch shows the view until ctx ends or it cannot be shown any more.
func (c *watchCmd) watch(ctx context.Context, a *cli.App, client *fitz.Client) error {
	observer, err := client.Lease().Observe(c.Selector, nil)
	if err != nil {
		return err
	}
	defer func() { _ = observer.Close() }()
	if file, ok := a.Terminal(); ok && !a.JSON {
		return newScreen(file, c.Selector, observer).run(ctx)
	}
	ctx, cancel := context.WithCancel(ctx)
	var explaining sync.WaitGroup
	defer explaining.Wait()
	defer cancel()
	explaining.Go(func() { explainWaits(ctx, a, observer) })
	return showChanges(ctx, a, observer)
}

// explainWaits prints each new reason why the view is incomplete, until ctx is cancelled. It polls,
// because a failed listing does not change the observer's state.
func explainWaits(ctx context.Context, a *cli.App, observer *fitz.InventoryObserver) {
	last := ""
	_ = cli.Every(ctx, redrawEvery, func() error { // never fails
		why := watch.WhyWaiting(observer.Status())
		if why != "" && why != last {
			a.Note("waiting for a complete listing: %s", why)
		}
		last = why
		return nil
	})
}

// showChanges prints every change until ctx ends or the view fails.
func showChanges(ctx context.Context, a *cli.App, observer *fitz.InventoryObserver) error {
	shown := watch.NewShown()
	for change, err := range observer.Changes(ctx) {
		if err != nil {
			return err
		}
		if change.Kind == fitz.InventoryReset {
			change.Reason = observer.Status().Reason
		}
		for _, c := range shown.Apply(change) {
			if err := showChange(a, c); err != nil {
				return err
			}
		}
	}
	return nil
}

func showChange(a *cli.App, c fitz.InventoryChange) error {
	if a.JSON {
		return a.PrintJSON(a.Stdout, watch.ChangeForJSON(c))
	}
	return a.Print(watch.Line(c))
}
