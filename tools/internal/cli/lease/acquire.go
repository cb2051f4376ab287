package lease

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/arg"
	"github.com/fitzwire/fitz/tools/internal/cli/supervise"
)

type acquireCmd struct {
	Route     string         `arg:"" help:"lease://realm/area/resource"`
	Command   []string       `arg:"" optional:"" completes:"commands" help:"Command to run while the lease is held, after --."`
	TTL       time.Duration  `name:"ttl" default:"${acquire_ttl}" placeholder:"DURATION" help:"TTL of the lease, in whole seconds (default ${acquire_ttl})."`
	Wait      time.Duration  `name:"wait" placeholder:"DURATION" help:"How long to wait, in whole seconds, if another owner holds the lease. Waiters get the lease in the order of their arrival."`
	Owner     string         `name:"owner" placeholder:"ID" help:"Owner ID (default HOST-PID-RANDOM)."`
	KillAfter *time.Duration `name:"kill-after" placeholder:"DURATION" help:"Time between SIGTERM and SIGKILL when the lease is being lost, or after a second interrupt (default ${kill_after}, less for a short ttl)."`
}

// Help is the long help text.
func (*acquireCmd) Help() string {
	return `The lease is renewed while the command runs, and released when it has finished. The command's environment has FITZ_ROUTE, FITZ_FENCING_TOKEN,
FITZ_BROKER_LIFETIME and FITZ_OWNER_ID. "fitz commit --fence" uses these
variables to write only while the lease is held.
` + supervise.ConnectionHelp + `

` + supervise.HoldGroupHelp + `

If the lease cannot be renewed, the group gets SIGTERM at --kill-after before the local deadline, and SIGKILL at the deadline.
If the connection drops, the broker may free the lease at once, so SIGTERM follows immediately.
If the broker stops in order, the group gets SIGTERM, and SIGKILL after --kill-after. The lease is kept until it has exited.
In each case the exit status is 75.

While fitz is stopped (SIGSTOP, a debugger), the command keeps running unless it is stopped too. If fitz continues after
the deadline, it sends SIGKILL to the group at once, and a command that is still stopped never runs again.` + supervise.SuspensionHelp + `

Without a command the lease is held until the program is interrupted.`
}

// Run holds the lease.
func (c *acquireCmd) Run(a *cli.App) error {
	a.StdoutTaken = len(c.Command) > 0
	terms, err := c.terms()
	if err != nil {
		return err
	}
	return supervise.Hold(a, terms, &leaseTaker{terms: terms}, c.Command)
}

// leaseTaker acquires a lease.
type leaseTaker struct {
	terms supervise.Terms

	mu      sync.Mutex
	refusal error // how the last attempt to acquire ended
}

func (l *leaseTaker) Options() []fitz.Option {
	return []fitz.Option{fitz.WithOwnerID(l.terms.Owner), fitz.WithHooks(fitz.Hooks{Begin: l.begin, Event: cli.LogSessionTrouble})}
}

func (l *leaseTaker) Take(ctx context.Context, client *fitz.Client, waiting func()) (supervise.Grant, error) {
	t := &l.terms
	lease, ok, err := client.Lease().TryAcquire(ctx, t.Route, t.TTL, nil)
	if !ok && err == nil {
		if t.Wait == 0 {
			return supervise.Grant{}, fmt.Errorf("%w (use --wait to wait for it)", l.refused())
		}
		waiting()
		lease, err = client.Lease().Acquire(ctx, t.Route, t.TTL, &fitz.AcquireOptions{Wait: t.Wait})
	}
	if err != nil {
		return supervise.Grant{}, err
	}
	env := []string{"FITZ_BROKER_LIFETIME=" + lease.BrokerLifetime(), "FITZ_OWNER_ID=" + t.Owner}
	return supervise.Grant{Handle: lease, Token: lease.FencingToken(), Env: env}, nil
}

// begin keeps how an attempt ended: TryAcquire reports that another owner has the lease, but not the answer of the broker.
func (l *leaseTaker) begin(ctx context.Context, _ fitz.Operation) (context.Context, func(error)) {
	return ctx, func(err error) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.refusal = err
	}
}

func (l *leaseTaker) refused() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.refusal
}

// terms checks everything that was asked for and that the SDK does not check before it connects.
func (c *acquireCmd) terms() (supervise.Terms, error) {
	t := supervise.Terms{Route: c.Route, Owner: c.Owner, TTL: c.TTL, Wait: c.Wait}
	if err := arg.CheckRoute(&route.Lease, c.Route); err != nil {
		return t, err
	}
	if err := CheckTTL(c.TTL); err != nil {
		return t, err
	}
	if err := arg.CheckSeconds("--wait", c.Wait, 0, arg.WaitMax); err != nil {
		return t, err
	}
	if t.Owner == "" {
		t.Owner = DefaultOwner()
	}
	err := t.SetLead(c.KillAfter)
	return t, err
}

// CheckTTL checks the flag --ttl of a lease.
func CheckTTL(ttl time.Duration) error {
	return arg.CheckSeconds("--ttl", ttl, time.Second, bounds.LeaseTTLSecsMax*time.Second)
}

// DefaultOwner returns an owner ID that names this host and process, and differs on every call
// (L-10).
func DefaultOwner() string {
	host, err := os.Hostname()
	if err != nil || host == "" {
		host = "unknown"
	}
	return ownerOn(host, bounds.LeaseOwnerBytesMax)
}

// ownerOn makes an owner id of at most so many bytes. It is the name of the host that gives way.
func ownerOn(host string, most int) string {
	var unique [4]byte
	_, _ = rand.Read(unique[:]) // never fails
	rest := fmt.Sprintf("-%d-%s", os.Getpid(), hex.EncodeToString(unique[:]))
	return strings.ToValidUTF8(host[:min(len(host), max(most-len(rest), 0))], "?") + rest
}
