//go:build unix

// Command fleet runs a broker and eight worker processes with many clients each, lets something go wrong, and checks
// that the fleet survives it.
//
//	fleet [--clients N] [--proxy] [--kill DURATION] [SCENARIO ...]
//
// All workers have as many clients, so N is rounded up to a multiple of 8. Half of the workers use TCP and half
// WebSocket, and half of both go through a proxy; with --proxy all do. With --kill the broker is killed and starts
// again after that time. Without it and without a name all scenarios run, one after the other. The broker is the fitzd
// in the folder of this program.
//
// FITZ_LANGUAGES has the languages of the workers, with commas; all means every language whose toolchain is there.
// Without it all are written in Go. With other languages the command is started in the root of the source tree.
//
// # Scenarios
//
// Every client observes some routes and competes for one of them. The proxy accepts connections while the broker is
// down. Reported times count from the end of the fault.
//
//	calm                        no fault
//	log                         nothing reads the broker's log
//	pause                       the broker is stopped for 1.5 s while clients connect
//	kill-1s, kill-5s, kill-40s  the broker is killed and restarts after that time
//	secret, keys                as kill-1s with a new secret or key; clients get the new JWT, or the broker the key, 2 s later
//	clock                       as kill-1s with a JWT whose issuer's clock is 2 s beyond the broker's leeway
//	hole, hole-kill             one worker's connections are black-holed; hole-kill also kills the broker
//
// The exit status is 0 if, after the fault:
//
//   - every client is ready, every route is held and every observer agrees with a listing, also after half of the
//     workers have closed and their rivals have taken over;
//   - the broker retains no client state once the last client has closed;
//   - no route had two live handles and its fencing tokens only grew, also across a restart. Black-holed holders did
//     not trust their leases beyond their local deadline.
//
// # Workers
//
// A worker is a program in any language. Its last arguments are
//
//	URL TOKEN_FILE NUMBER CLIENTS
//
// The URL begins with fitz:// or ws://. The worker opens so many clients at it, numbered from 0, each with a connection
// of its own. A client reads its token from the file for every attempt to connect, and waits for a broker that is not
// there yet. Apart from what follows, the defaults of the SDK apply. Client C of worker NUMBER
//
//   - has the owner id NUMBER.C;
//   - observes lease://fleet/C/*;
//   - tries at all times to hold lease://fleet/C/K, where K is half of NUMBER, rounded down: two workers compete for
//     each route. It acquires with a ttl of 10 s, again 250 ms after a failure, and again at once after a loss.
//
// The standard output has nothing but events, one JSON object in a line, each written at once. Times are whole
// nanoseconds of CLOCK_MONOTONIC, which all processes of a machine share:
//
//	{"event":"ready","client":C,"at":T}
//	{"event":"lost","client":C,"at":T,"reason":"..."}
//	{"event":"held","client":C,"lease":{"route":"...","lifetime":"...","fence":N,"from":T,"until":T}}
//	{"event":"view","client":C,"view":{"ROUTE":"OWNER_ID HOLDER_INCARNATION"}}
//
// A client reports ready when it has got a session, the first one included, and lost whenever its state becomes another
// one, with that state and its reason as text.
//
// It reports a lease once, when that has ended: lost, or held until the worker ends. From is the clock after the grant.
// While the client has the lease it reads the clock and then asks the handle whether it still holds, at the grant and
// every 100 ms; until is the last clock that was followed by a yes. A lease without any yes is not reported. The
// lifetime is that of the broker, and fence the fencing token as a number.
//
// For each line of the standard input every client reports the view of its observer: an entry for each lease, and an
// empty object while there is no view or it is stale. Incarnation and lifetime are written as the Go SDK does, in 16
// and 32 lower-case hexadecimal digits.
//
// At the end of its standard input a worker reports the leases that its clients hold, closes the clients, which
// releases them, and ends with status 0 when all lines are written. What it writes to the standard error is shown. A
// worker that ends earlier, or with another status, fails the run.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/fitzwire/fitz/internal/dev/languages"
)

func main() {
	if len(os.Args) > 1 && os.Args[1] == workerCommand {
		if err := work(os.Args[2:]); err != nil {
			fmt.Fprintln(os.Stderr, "worker:", err)
			os.Exit(1)
		}
		return
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	clients := flag.Int("clients", 2000, "how many clients, rounded up to a multiple of 8")
	proxied := flag.Bool("proxy", false, "every worker uses a proxy")
	down := flag.Duration("kill", 0, "kill the broker and start it again after this time")
	flag.Parse()
	chosen, err := choose(flag.Args(), *down)
	if err == nil && *clients < 1 {
		err = fmt.Errorf("--clients %d: at least one is needed", *clients)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "fleet:", err)
		os.Exit(2)
	}
	written, err := prepare(ctx)
	if err != nil {
		fmt.Fprintln(os.Stderr, "fleet:", err)
		os.Exit(1)
	}
	code := 0
	for _, s := range chosen {
		err := run(ctx, s, written, (*clients+workers-1)/workers, *proxied)
		if ctx.Err() != nil {
			code = 1 // whatever is wrong comes of the interrupt
			break
		}
		if err != nil {
			fmt.Fprintf(os.Stderr, "fleet: %s: %v\n", s.name, err)
			code = 1
		}
	}
	os.Exit(code)
}

// prepare returns the languages of workers, whose programs it builds.
func prepare(ctx context.Context) ([]*languages.Language, error) {
	written, missing, err := languages.FromEnvironment(ctx)
	for _, why := range missing {
		fmt.Println("left out:", why)
	}
	names := make([]string, len(written))
	for i, l := range written {
		err = errors.Join(err, l.Prepare(ctx, ".", os.Stderr))
		names[i] = l.Name
	}
	if len(names) > 1 {
		fmt.Println("workers in", strings.Join(names, ", "))
	}
	return written, err
}

// choose returns the scenarios of these names, and one more when down is given; without any it returns all.
func choose(names []string, down time.Duration) ([]scenario, error) {
	var chosen []scenario
	if down > 0 {
		chosen = append(chosen, scenario{name: "kill-" + down.String(), fault: kill(down)})
	}
	for _, name := range names {
		i := slices.IndexFunc(scenarios, func(s scenario) bool { return s.name == name })
		if i < 0 {
			return nil, fmt.Errorf("there is no scenario %q", name)
		}
		chosen = append(chosen, scenarios[i])
	}
	if len(chosen) == 0 {
		return scenarios, nil
	}
	return chosen, nil
}
