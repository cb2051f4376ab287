//go:build unix

// Command soak keeps a broker under load in all domains and under faults. It fails when that grows, loses what it has acknowledged,
// refuses without a reason, keeps something of its clients or gives a route to two of them.
//
//	soak [--minutes M] [--sessions N] [--leases N] [--changes N] [--fault-every DURATION]
//
// fitzd and fitzd-slow must be in the folder of this program. The data directory is in TMPDIR, which should be on a
// disk, and is kept after a failure.
//
// # Load
//
// 2,000 sessions, a fifth of them over WebSocket, hold and renew 100,000 leases. Groups of four share a route in each
// domain and compete for its lease, which makes 2,000 changes a second. 1,000 times a second a session publishes, calls,
// commits to KV, sends and handles a message, appends and reads, or replaces a schedule. Every session subscribes in
// every domain. The broker is fitzd-slow: fitzd on a file system that adds delays on command, with a 1 MiB memtable so
// that it compacts constantly.
//
// # The second family
//
// Meanwhile another family floods each domain in turn until it is rejected, and keeps what it has for a second: open
// listings, subscriptions with bursts of notices, calls that are never answered, open transactions, messages up to its
// storage quota, open append sessions, and schedules up to the quota. A flood excuses no error of the first family.
//
// # Faults
//
// One fault is injected every 3 s:
//
//   - One session in a hundred fails while it holds its lease. Its connection is cut after a random request (COMMIT
//     included), or it goes silent, closes, resets, truncates a message, sends garbage, stops reading, or abandons a
//     listing, a transaction and a waiter. A new session with new routes replaces it.
//   - Disk writes and fsyncs take 50 ms longer, or hang for 5 s, past the request deadlines.
//   - The broker is stopped for half a second. In the first third of the run it also gets SIGKILL every few faults,
//     while its disk is slow. SIGKILL loses nothing that the kernel already has; broker/store tests power loss.
//
// # Pass criteria
//
// A restart hides leaks, so the last two thirds of the run are one broker lifetime, and the last two thirds of that
// give the trends. The exit status is 0 if:
//
//   - every error is one that excuses.go allows for the request and situation, and no healthy session was closed except
//     by a kill. No fault excuses a missed deadline of leases, RPC or notices. CPU starvation, as Linux reports it, does,
//     except for a publish;
//   - every flood has reached its limit at least once;
//   - nothing acknowledged was lost, as checked by each request and by an audit after each start and at the end: commits
//     are atomic, streams have no gaps or repeats, schedules exist until cancelled, and every message was delivered with
//     its body and one id, and never after its completion;
//   - no route had two holders, fencing tokens only grew, notices arrived in order without gaps, and every call got its
//     own response;
//   - the heap's trend rose by at most 10%, resident memory by 20%, the data directory by 25% and goroutines by 2%. The
//     heap and the directory count with the size of one flood. In a run of a few minutes with many sessions the store is
//     still filling, so this can fail;
//   - sessions, leases and changes reached 90% of the target and each other domain's successes 80%, which needs an idle
//     machine;
//   - after the last disconnect the broker retains no client state, goroutines and file descriptors (except the store's)
//     are back at their initial counts, the broker exits cleanly, and fitzd check finds no corruption.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/signal"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

// A plan is the load that was asked for.
type plan struct {
	duration, faultEvery      time.Duration
	sessions, leases, changes int
}

// period is the time in which each session makes its two changes and one act.
func (p plan) period() time.Duration {
	return 2 * time.Second * time.Duration(p.sessions) / time.Duration(p.changes)
}

func (p plan) check() error {
	switch {
	case p.duration < time.Second || p.faultEvery <= 0 || p.sessions < 1 || p.changes < 1:
		return errors.New("every number must be above zero, and the run at least a second")
	case p.leases < p.sessions || p.leases%p.sessions != 0:
		return errors.New("--leases must be a multiple of --sessions")
	case p.period() <= 0 || p.period() > bounds.HeartbeatMs*time.Millisecond:
		return fmt.Errorf("--changes: a session would act every %v, and must once in each heartbeat", p.period())
	}
	return nil
}

func main() {
	var p plan
	minutes := flag.Float64("minutes", 30, "time under load")
	flag.IntVar(&p.sessions, "sessions", 2_000, "sessions")
	flag.IntVar(&p.leases, "leases", 100_000, "leases that are held and renewed")
	flag.IntVar(&p.changes, "changes", 2_000, "grants and releases a second; there are half as many acts in the other domains")
	flag.DurationVar(&p.faultEvery, "fault-every", 3*time.Second, "time between faults")
	flag.Parse()
	p.duration = time.Duration(*minutes * float64(time.Minute))
	if err := p.check(); err != nil {
		fmt.Fprintln(os.Stderr, "soak:", err)
		os.Exit(2)
	}
	if err := run(p); err != nil {
		fmt.Fprintln(os.Stderr, "soak: failed:", err)
		os.Exit(1)
	}
	fmt.Println("soak: passed")
}

// A soak is what lasts over all lifetimes of the broker.
type soak struct {
	plan
	folder        string
	groups        []*group
	agendas       []agenda // by seat
	mail          *mail
	numbers       atomic.Uint64 // of sessions, messages and routes
	done, excused tally
	disturbed     int
	flooded       int
	starvedFor    time.Duration // see watchStarvation
}

// A tally counts by name.
type tally struct {
	mu     sync.Mutex
	counts reading
}

func (t *tally) add(name string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.counts == nil {
		t.counts = reading{}
	}
	t.counts[name]++
}

func (t *tally) read() reading {
	t.mu.Lock()
	defer t.mu.Unlock()
	return maps.Clone(t.counts)
}

func newSoak(p plan, folder string) *soak {
	s := &soak{plan: p, folder: folder, mail: newMail()}
	for seat := range p.sessions {
		s.agendas = append(s.agendas, agenda{})
		if seat%rivals == 0 {
			s.groups = append(s.groups, &group{number: seat / rivals})
		}
	}
	return s
}

// run kills the broker again and again for a third of the time. The rest is one lifetime, because a killed process forgets its leaks.
func run(p plan) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	folder, err := os.MkdirTemp("", "fitz-soak-")
	if err != nil {
		return err
	}
	s := newSoak(p, folder)
	for began, kills := time.Now(), 1; err == nil && time.Since(began) < p.duration/3; kills++ {
		if err = s.live(ctx, (*lifetime).short); err == nil {
			fmt.Printf("%8v kill %d\n", time.Since(began).Round(time.Second), kills)
		}
	}
	if err == nil {
		err = errors.Join(s.live(ctx, (*lifetime).long), checkData(folder), judgeFloods(s.done.read()))
	}
	if starved := s.starvedFor.Round(time.Second); starved > 0 {
		fmt.Printf("other programs starved the broker or the soak of CPU for %v\n", starved)
	}
	excused := s.excused.read()
	for _, what := range slices.Sorted(maps.Keys(excused)) {
		fmt.Printf("%.0f times %s\n", excused[what], what)
	}
	if err != nil {
		return fmt.Errorf("%w\nthe data stays in %s", err, dataDir(folder))
	}
	return os.RemoveAll(folder)
}

// A lifetime is what the sessions of one broker process share.
type lifetime struct {
	*soak
	broker  *broker
	before  reading // the first session
	ledger  *ledger
	faults  chan fault // for whichever sessions come next
	strain  activity   // of the broker as a whole
	starved activity   // see watchStarvation
	killed  atomic.Bool
	fail    context.CancelCauseFunc // ends the load
}

// live starts the broker, audits what it has found, and runs f.
func (s *soak) live(ctx context.Context, f func(*lifetime, context.Context) error) (err error) {
	l := &lifetime{soak: s, ledger: newLedger(), faults: make(chan fault, max(1, s.sessions/100))}
	for _, g := range s.groups {
		g.hit = activity{} // the kill has ended those faults
	}
	if l.broker, err = startBroker(ctx, s.folder); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, l.broker.stop()) }()
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	watching.Go(func() { l.watchStarvation(ctx) })
	if l.before, err = l.broker.read(ctx); err != nil {
		return err
	}
	if err := l.alone(ctx, audit); err != nil {
		return fmt.Errorf("after a start: %w", err)
	}
	return f(l, ctx)
}

// short is a lifetime that ends with SIGKILL after a few disturbances.
func (l *lifetime) short(ctx context.Context) error {
	return l.load(ctx, func(ctx context.Context) error {
		for range 1 + rand.N(3) {
			if err := l.disturb(ctx); err != nil {
				return err
			}
		}
		l.strain.begin()
		return crash(ctx, l)
	})
}

// long is the lifetime whose trends and leftovers are judged.
func (l *lifetime) long(ctx context.Context) error {
	var samples []sample
	err := l.load(ctx, func(ctx context.Context) (err error) {
		var disturbing sync.WaitGroup
		defer disturbing.Wait()
		ctx, stop := context.WithCancel(ctx)
		defer stop()
		disturbing.Go(func() {
			for ctx.Err() == nil {
				if err := l.disturb(ctx); err != nil && ctx.Err() == nil {
					l.fail(err)
				}
			}
		})
		samples, err = l.observe(ctx, 2*l.duration/3)
		return err
	})
	if err != nil {
		return err
	}
	verdict := judge(os.Stdout, l.plan, samples)
	if err := sleep(ctx, hangDelay); err != nil { // the last fault may have left a write hanging
		return err
	}
	if err := l.alone(ctx, tidy); err != nil {
		return errors.Join(verdict, fmt.Errorf("after the load: %w", err))
	}
	return errors.Join(verdict, eventually(ctx, func() error {
		after, err := l.broker.read(ctx)
		return errors.Join(err, leftovers(l.before, after))
	}))
}

// load runs the sessions, and beside them f and the floods once they have their leases. It returns when the last one has disconnected. The first
// error ends all.
func (l *lifetime) load(ctx context.Context, f func(context.Context) error) error {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, l.fail = context.WithCancelCause(ctx)
	defer l.fail(nil)
	l.strain.begin()
	for seat := range l.sessions {
		running.Go(func() {
			if err := l.work(ctx, seat); !errors.Is(err, errGone) || !l.killed.Load() {
				l.fail(fmt.Errorf("seat %d: %w", seat, err))
			}
		})
	}
	err := l.await(ctx, held, func(n float64) bool { return n >= float64(l.leases) })
	l.strain.end()
	if err == nil {
		running.Go(func() {
			if err := l.flood(ctx); !errors.Is(err, errGone) || !l.killed.Load() {
				l.fail(fmt.Errorf("the second family: %w", err))
			}
		})
		err = f(ctx)
	}
	return cmp.Or(context.Cause(ctx), err)
}

// await waits until a metric is good.
func (l *lifetime) await(ctx context.Context, name string, good func(float64) bool) error {
	return eventually(ctx, func() error {
		m, err := l.broker.read(ctx)
		if err == nil && !good(m[name]) {
			return fmt.Errorf("%s stays at %.0f", name, m[name])
		}
		return err
	})
}

func (l *lifetime) observe(ctx context.Context, duration time.Duration) (samples []sample, err error) {
	const wanted, printEvery = 300, 10
	fmt.Println("    time  sessions    leases  goroutines  heap goal MB  resident MB  data MB     changes  sessions hit")
	for began := time.Now(); time.Since(began) < duration; {
		if err := sleep(ctx, duration/wanted); err != nil {
			return nil, err
		}
		m, err := l.broker.read(ctx)
		if err != nil {
			return nil, err
		}
		maps.Copy(m, l.done.read())
		samples = append(samples, sample{time.Since(began), m})
		if len(samples)%printEvery == 0 {
			fmt.Printf("%8v %9.0f %9.0f %11.0f %13.1f %12.1f %8.1f %11.0f %13.0f\n", time.Since(began).Round(time.Second),
				m[sessions], m[held], m[goroutines], m[heap]/1e6, m[resident]/1e6, m[stored]/1e6, m[changed], m[struck])
		}
	}
	return samples, nil
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return context.Cause(ctx)
}

// patience is beyond every time for which the broker may keep a session or let it wait.
const patience = 3 * bounds.SessionIdleMs * time.Millisecond

// eventually polls until f succeeds, or returns its last error.
func eventually(ctx context.Context, f func() error) error {
	for began := time.Now(); ; {
		if err := f(); err == nil || time.Since(began) > patience {
			return err
		}
		if err := sleep(ctx, 200*time.Millisecond); err != nil {
			return err
		}
	}
}
