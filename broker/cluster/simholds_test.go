package cluster_test

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

const election = "kv://test/sim/election"

// electorate is clients that contend for a held key, and one that watches what they write.
type electorate struct {
	*load
	stopWatch func()

	mu     sync.Mutex
	holder *fitz.HeldKey // the latest
	grants int
	view   map[string]string
}

func (l *load) startElection() *electorate {
	e := &electorate{load: l, view: map[string]string{}}
	for i, n := range l.running()[:3] {
		nodes := slices.Concat(l.running()[i:], l.running()[:i])
		if i == 0 { // it keeps asking a leader that has been replaced
			nodes = []*node{n}
		}
		l.run(fmt.Sprint("candidate", i), nodes, e.stand)
	}
	l.run("teller", l.running(), e.tally)
	ctx, cancel := context.WithCancel(background)
	var watcher sync.WaitGroup
	c := l.connect("watcher", l.running()...)
	watcher.Go(func() { e.watch(ctx, c) })
	e.stopWatch = func() {
		cancel()
		watcher.Wait()
	}
	return e
}

// stand holds the key for a while. No other client may believe that it holds it.
func (e *electorate) stand(ctx context.Context, c *fitz.Client, random *rand.Rand, id string) {
	held, err := c.KV().Hold(ctx, election, "leader", []byte(id), time.Duration(1+random.IntN(5))*time.Second, nil)
	if err != nil {
		return
	}
	e.mu.Lock()
	if held.Err() == nil { // a grant can arrive after its time
		if last := e.holder; last != nil && (last.Err() == nil || held.Version() <= last.Version()) {
			e.Errorf("%s got version %d after version %d, whose holder has the error %v", id, held.Version(), last.Version(), last.Err())
		}
		e.holder = held
		e.grants++
	}
	e.mu.Unlock()
	select {
	case <-time.After(time.Duration(random.IntN(7000)) * time.Millisecond):
	case <-held.Done():
	case <-e.ctx.Done():
	}
	_ = held.Release(ctx)
}

// tally writes two keys together, and a third that comes and goes.
func (e *electorate) tally(ctx context.Context, c *fitz.Client, random *rand.Rand, id string) {
	commit := new(fitz.Commit).Put(election, "left", []byte(id), nil).Put(election, "right", []byte(id), nil)
	if key := fmt.Sprint("vote", random.IntN(5)); random.IntN(2) == 0 {
		commit.Put(election, key, []byte(id), nil)
	} else {
		commit.Delete(election, key, nil)
	}
	_, _ = c.Commit(ctx, commit)
}

func (e *electorate) watch(ctx context.Context, c *fitz.Client) {
	for changes, err := range c.KV().WatchPrefix(ctx, election, "") {
		if err != nil {
			if ctx.Err() == nil {
				e.Errorf("the watch has ended: %v", err)
			}
			return
		}
		e.mu.Lock()
		for _, change := range changes {
			if change.Deleted {
				delete(e.view, change.Key)
			} else {
				e.view[change.Key] = string(change.Value)
			}
		}
		if e.view["left"] != e.view["right"] {
			e.Errorf("the watcher sees half a commit: %q", e.view)
		}
		e.mu.Unlock()
	}
}

// audit checks that the key becomes free, and that the watcher comes to see what a scan does.
func (e *electorate) audit() {
	c := e.connect("auditor", e.awaitLeader())
	e.await("a free key, and a view that equals a scan", func() bool {
		scanned := map[string]string{}
		for pair, err := range c.KV().Scan(background, election, nil) {
			e.must(err)
			scanned[pair.Key] = string(pair.Value)
		}
		e.mu.Lock()
		defer e.mu.Unlock()
		return scanned["leader"] == "" && maps.Equal(scanned, e.view)
	})
	if e.stopWatch(); e.grants == 0 || len(e.view) == 0 {
		e.Errorf("too little happened: %d grants, and the view %q", e.grants, e.view)
	}
}

func TestHeldKeyOutlastsAFailover(t *testing.T) {
	inCluster(t, func(w *world) {
		once := &fitz.HoldOptions{Wait: new(time.Duration(0))}
		hold := func(name string) (*fitz.HeldKey, error) {
			w.awaitWhole()
			return w.connect(name, w.running()...).KV().Hold(background, election, "leader", nil, 20*time.Second, once)
		}
		held, err := hold("first")
		w.must(err)
		for _, end := range []func(*node){w.stop, w.kill, w.stop} {
			leader := w.awaitLeader()
			end(leader)
			w.start(leader)
			pass(25 * time.Second)
			_, err = hold("rival")
			w.expectCode(err, "kv.key_exists")
			w.must(held.Err())
		}
		w.must(held.Release(background))
		next, err := hold("next")
		if w.must(err); next.Version() <= held.Version() {
			w.Errorf("version %d follows %d", next.Version(), held.Version())
		}
	})
}

// The old leader never learns that it is replaced. It still has the key in memory, and must not extend it.
func TestReplacedLeaderExtendsNoHeldKey(t *testing.T) {
	inCluster(t, func(w *world) {
		old := w.awaitLeader()
		first, err := w.connect("first", old).KV().Hold(background, election, "leader", nil, 2*time.Second, nil)
		w.must(err)
		w.outrun(old)
		successor := w.awaitLeader(old)
		w.net.change(func() {
			for _, n := range w.others(old) {
				n.clock.hasty = false
			}
		})
		_, err = w.connect("second", successor).KV().Hold(w.within(time.Minute), election, "leader", nil, 2*time.Second, nil)
		if w.must(err); first.Err() == nil {
			w.Error("the key has two holders")
		}
	})
}
