package main

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/internal/job"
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
` + commandConnectionHelp + `

` + holdingGroupHelp + `

If the lease cannot be renewed, the group gets SIGTERM at --kill-after before the local deadline, and SIGKILL at the deadline.
If the connection drops, the broker may free the lease at once, so SIGTERM follows immediately.
If the broker stops in order, the group gets SIGTERM, and SIGKILL after --kill-after. The lease is kept until it has exited.
In each case the exit status is 75.

While fitz is stopped (SIGSTOP, a debugger), the command keeps running unless it is stopped too. If fitz continues after
the deadline, it sends SIGKILL to the group at once, and a command that is still stopped never runs again.` + suspension + `

Without a command the lease is held until the program is interrupted.`
}

// holdingGroupHelp is the part of the help of "lease acquire" and "kv hold" that describes the command's processes.
const holdingGroupHelp = `The command has finished when every process of its process group has exited. Start a daemon that should outlive it with setsid.
` + otherGroupsHelp + `
INT, TERM, HUP, QUIT, USR1 and USR2 are forwarded to the group. Once the first process has exited, INT and TERM send SIGTERM to the
rest, and if fitz has had one of them before, SIGKILL follows after --kill-after. The exit status is that of the first process, or
128+N if that was 0 and signal N then interrupted the rest.

If fitz itself is killed, the group gets SIGKILL. On Linux the other groups get it too, unless standard input is the terminal.`

// otherGroupsHelp says which processes count as part of a command's group.
const otherGroupsHelp = `On Linux, the groups that its descendants start, as timeout and "set -m" do, count as part of its group, and it can open /dev/tty
only if its standard input is the terminal. On macOS and the BSDs, fitz neither signals nor waits for those other groups.`

// suspension defines what the deadline does while the machine sleeps, where that matters (L-103): the SDK has a clock that counts it on Linux.
var suspension = func() string {
	if runtime.GOOS == "linux" {
		return ""
	}
	const text = "\nThe local deadline does not count time in which the machine is suspended: this platform has no clock for it."
	if runtime.GOOS == "windows" {
		return text + "\nOn Windows, Ctrl-Break takes the place of SIGTERM, and a job object, which no process can leave, that of the group."
	}
	return text
}()

// Run holds the lease.
func (c *acquireCmd) Run(a *app) error {
	a.yielded = len(c.Command) > 0
	terms, err := c.terms()
	if err != nil {
		return err
	}
	return a.hold(terms, &leaseTaker{terms: terms}, c.Command)
}

// leaseTaker acquires a lease.
type leaseTaker struct {
	terms terms

	mu      sync.Mutex
	refusal error // how the last attempt to acquire ended
}

func (l *leaseTaker) options() []fitz.Option {
	return []fitz.Option{fitz.WithOwnerID(l.terms.owner), fitz.WithHooks(fitz.Hooks{Begin: l.begin, Event: logSessionTrouble})}
}

func (l *leaseTaker) take(ctx context.Context, client *fitz.Client, waiting func()) (grant, error) {
	t := &l.terms
	lease, ok, err := client.Lease().TryAcquire(ctx, t.route, t.ttl, nil)
	if !ok && err == nil {
		if t.wait == 0 {
			return grant{}, fmt.Errorf("%w (use --wait to wait for it)", l.refused())
		}
		waiting()
		lease, err = client.Lease().Acquire(ctx, t.route, t.ttl, &fitz.AcquireOptions{Wait: t.wait})
	}
	if err != nil {
		return grant{}, err
	}
	env := []string{"FITZ_BROKER_LIFETIME=" + lease.BrokerLifetime(), "FITZ_OWNER_ID=" + t.owner}
	return grant{lease, lease.FencingToken(), env}, nil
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

// terms is what to hold and for how long. For a lease, ttl and wait are whole seconds (L-102).
type terms struct {
	route, owner string
	key          *string // of a held key, as it was typed; nil for a lease
	ttl, wait    time.Duration
	lead         time.Duration // how long before the deadline a lease that was not renewed counts as lost, so that there is time to end the command
}

// grace is how long a command may take to end when so much time is left until the deadline of a lease that is being lost.
func (t *terms) grace(left time.Duration) time.Duration { return max(min(t.lead, left), 0) }

// terms checks everything that was asked for and that the SDK does not check before it connects.
func (c *acquireCmd) terms() (terms, error) {
	t := terms{route: c.Route, owner: c.Owner, ttl: c.TTL, wait: c.Wait}
	if err := checkRoute(&route.Lease, c.Route); err != nil {
		return t, err
	}
	if err := checkTTL(c.TTL); err != nil {
		return t, err
	}
	if err := checkSeconds("--wait", c.Wait, 0, maxWait); err != nil {
		return t, err
	}
	if t.owner == "" {
		t.owner = defaultOwner()
	}
	err := t.setLead(c.KillAfter)
	return t, err
}

// setLead sets the lead from --kill-after, which may be nil.
func (t *terms) setLead(killAfter *time.Duration) error {
	longest := longestLead(t.ttl)
	t.lead = min(fitz.DefaultKillAfter, longest)
	if killAfter == nil {
		return nil
	}
	if *killAfter < 0 || *killAfter > longest {
		return usage("--kill-after must be 0 to %v with this ttl, so that there is time to renew", longest.Truncate(time.Millisecond))
	}
	t.lead = *killAfter
	return nil
}

// maxWait is far beyond every useful wait and within what a duration can count.
const maxWait = bounds.LeaseTTLSecsMax * time.Second

// longestLead is the largest lead that leaves time to renew: half of what lies between the latest regular renewal (L-96) and the deadline
// (L-95).
func longestLead(ttl time.Duration) time.Duration {
	margin := min(max(ttl/fitz.DefaultLostMarginFraction, fitz.DefaultLostMarginMin), fitz.DefaultLostMarginMax)
	renewal := time.Duration(float64(ttl) / fitz.DefaultRenewFraction * (1 + fitz.DefaultRenewJitter))
	return (ttl - margin - renewal) / 2
}

// checkTTL reports why a duration cannot be the life of a lease.
func checkTTL(ttl time.Duration) error {
	return checkSeconds("--ttl", ttl, time.Second, bounds.LeaseTTLSecsMax*time.Second)
}

// checkSeconds reports why a duration cannot be a ttl or a wait: only whole seconds can (L-102).
func checkSeconds(name string, d, least, most time.Duration) error {
	if d%time.Second != 0 {
		return usage("%s must be whole seconds, not %v", name, d)
	}
	if d < least || d > most {
		return usage("%s must be %v to %v, not %v", name, least, most, d)
	}
	return nil
}

// defaultOwner shows where the holder runs, and is different for every run (L-10).
func defaultOwner() string {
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

// resolveCommand finds the program before a lease is taken for it.
func resolveCommand(argv []string) ([]string, error) {
	if len(argv) == 0 {
		return nil, nil
	}
	path, err := exec.LookPath(argv[0])
	if err == nil {
		command := append([]string{path}, argv[1:]...)
		switch err := job.Check(command); {
		case errors.Is(err, job.ErrNotProgram):
			return nil, &failure{code: exitNotRunnable, err: err}
		case err != nil:
			return nil, usage("%w", err)
		}
		return command, nil
	}
	if errors.Is(err, exec.ErrDot) { // cmd.exe would run it, so users of Windows expect that
		err = fmt.Errorf("%s is in the current directory, which is not searched; write .%c%[1]s", argv[0], os.PathSeparator)
	}
	code := exitNotFound
	if errors.Is(err, os.ErrPermission) {
		code = exitNotRunnable
	}
	return nil, &failure{code: code, err: err}
}
