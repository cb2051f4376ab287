package cluster_test

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/testenv/jobworkers"
)

const (
	ledgerKeys   = "kv://test/sim/ledger"
	ledgerQueue  = "queue://test/sim/ledger"
	ledgerStream = "stream://test/sim/ledger"
	minuteQueue  = "queue://test/sim/minutes"
	archive      = "kv://test/sim/archive"
	contested    = "lease://test/sim/lock"
)

// load is clients that use all seven domains, and what they have seen.
type load struct {
	*world
	ctx     context.Context
	stop    context.CancelFunc
	workers sync.WaitGroup
	handled *jobworkers.Log

	mu           sync.Mutex
	newest       uint64            // the highest version of the register that any finished call has seen
	values       map[uint64]string // of the register, by version
	acknowledged []string          // keys of the ledger
	archived     []string          // keys with a file
	ordered      []string          // group and id of jobs
	holder       *fitz.Lease
	token        uint64
	grants       int
}

func (w *world) newLoad() *load {
	l := &load{world: w, values: map[uint64]string{}}
	l.ctx, l.stop = context.WithCancel(background)
	return l
}

func (w *world) startLoad() *load {
	l := w.newLoad()
	w.put("register", "first")
	_, err := w.connect("planner", w.running()...).Schedule().Define(background, "schedule://test/sim/minutes/run", "* * * * *", nil,
		&fitz.DefineOptions{Queue: minuteQueue})
	w.must(err)
	// Half of the clients stay with one node, so that they keep asking a leader that has been replaced.
	for i, n := range w.running()[:3] {
		l.run(fmt.Sprint("loyal", i), []*node{n}, l.useRegister)
		all := slices.Concat(w.running()[i:], w.running()[:i])
		l.run(fmt.Sprint("clerk", i), all, l.book)
		l.run(fmt.Sprint("holder", i), all, l.contend)
	}
	l.startEvents()
	l.run("archivist", w.running(), l.archive)
	l.startOrders()
	l.startWorkers()
	return l
}

type step func(ctx context.Context, c *fitz.Client, random *rand.Rand, id string)

func (l *load) run(name string, nodes []*node, do step) {
	c, random := l.connect(name, nodes...), rand.New(rand.NewPCG(l.random.Uint64(), 3))
	l.workers.Go(func() {
		for i := 0; l.ctx.Err() == nil; i++ {
			ctx, cancel := context.WithTimeout(l.ctx, 8*time.Second)
			do(ctx, c, random, fmt.Sprint(name, "-", i))
			cancel()
			pass(time.Duration(random.IntN(250)) * time.Millisecond)
		}
	})
}

// useRegister checks linearizability. Versions order the writes, so it is enough that no call sees an
// older version than a call that had finished before it began.
func (l *load) useRegister(ctx context.Context, c *fitz.Client, random *rand.Rand, id string) {
	l.mu.Lock()
	least := l.newest
	l.mu.Unlock()
	entry := fitz.KVEntry{Value: []byte(id)}
	var err error
	if random.IntN(3) == 0 {
		entry.Version, err = c.KV().Set(ctx, keyspace, "register", entry.Value, &fitz.SetOptions{Buffered: random.IntN(2) == 0})
		least++
	} else {
		entry, _, err = c.KV().GetEntry(ctx, keyspace, "register")
	}
	if err != nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if known, seen := l.values[entry.Version]; entry.Version < least || seen && known != string(entry.Value) {
		l.Errorf("%s saw version %d with %q; want at least version %d, and %q", id, entry.Version, entry.Value, least, known)
	}
	l.values[entry.Version], l.newest = string(entry.Value), max(l.newest, entry.Version)
}

// book commits one id to three domains.
func (l *load) book(ctx context.Context, c *fitz.Client, _ *rand.Rand, id string) {
	commit := new(fitz.Commit).Insert(ledgerKeys, id, []byte("booked"), nil).
		Send(ledgerQueue, fitz.QueueEntry{Body: []byte(id)}).Append(ledgerStream, fitz.StreamEntry{Body: []byte(id)}, nil)
	if _, err := c.Commit(ctx, commit); err == nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.acknowledged = append(l.acknowledged, id)
	}
}

// archiveBytes is the size of an archived file.
const archiveBytes = block + 100

// archive stores a file under a new key, or replaces the one under a key that is always the same.
func (l *load) archive(ctx context.Context, c *fitz.Client, random *rand.Rand, id string) {
	key := []string{id, "latest"}[random.IntN(2)]
	file, err := c.Upload(ctx, archive, bytes.NewReader(payload(id, archiveBytes)))
	if err == nil && c.KV().Put(ctx, archive, key, []byte(id), &fitz.WriteOptions{Attachment: &file}) == nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.archived = append(l.archived, key)
	}
}

// auditFiles checks that every stored file can be read, and that each node comes to have these and no other.
func (l *load) auditFiles() {
	c, files := l.connect("auditor", l.awaitLeader()), map[string]storedFile{}
	for pair, err := range c.KV().Scan(background, archive, nil) {
		l.must(err)
		files[pair.Key] = storedFile{*pair.Attachment, payload(string(pair.Value), archiveBytes)}
		l.must(l.download(c, files[pair.Key]))
	}
	if lost := slices.DeleteFunc(slices.Clone(l.archived), func(key string) bool { return files[key].ID != "" }); len(lost) > 0 || len(files) == 0 {
		l.Errorf("of %d acknowledged files, these are lost: %q", len(l.archived), lost)
	}
	for _, n := range l.running() {
		l.await("exactly the stored files on "+n.name, func() bool {
			return len(n.disk.shelf.names()) == len(files) && n.missingFiles() == 0 && n.disk.shelf.Bytes() < int64(len(files)*archiveBytes+block)
		})
	}
}

// contend holds the lease for a while. No other client may believe that it holds it.
func (l *load) contend(ctx context.Context, c *fitz.Client, random *rand.Rand, id string) {
	lease, err := c.Lease().Acquire(ctx, contested, 4*time.Second, &fitz.AcquireOptions{Wait: 6 * time.Second})
	if err != nil {
		return
	}
	l.mu.Lock()
	if lease.Err() == nil { // a grant can arrive after its time
		if l.holder != nil && l.holder.Err() == nil || lease.FencingToken() <= l.token {
			l.Errorf("%s got token %d after token %d, whose holder has the error %v", id, lease.FencingToken(), l.token, l.holder.Err())
		}
		l.holder, l.token = lease, lease.FencingToken()
		l.grants++
	}
	l.mu.Unlock()
	select {
	case <-time.After(time.Duration(random.IntN(5000)) * time.Millisecond):
	case <-lease.Done():
	case <-l.ctx.Done():
	}
	_ = lease.Release(ctx)
}

func (l *load) end() {
	l.stop()
	l.workers.Wait()
}

// audit checks the data of a cluster that has recovered, in which so many minutes have begun.
func (l *load) audit(minutes int) {
	c := l.connect("auditor", l.others(l.awaitLeader())...)
	var keys, records []string
	for pair, err := range c.KV().Scan(background, ledgerKeys, nil) {
		l.must(err)
		keys = append(keys, pair.Key)
	}
	for record, err := range c.Stream().Read(ledgerStream, nil).All(background) {
		l.must(err)
		records = append(records, string(record.Body))
	}
	if jobs := l.bodies(c, ledgerQueue); !slices.Equal(jobs, records) || !slices.Equal(keys, slices.Sorted(slices.Values(records))) {
		l.Errorf("commits are not whole, or not applied once: %d keys, %d jobs, %d records", len(keys), len(jobs), len(records))
	}
	for _, id := range l.acknowledged {
		if _, found := slices.BinarySearch(keys, id); !found {
			l.Errorf("the acknowledged commit %s is lost", id)
		}
	}
	if jobs := l.bodies(c, minuteQueue); len(jobs) != minutes {
		l.Errorf("the schedule made %d jobs in %d minutes", len(jobs), minutes)
	}
	l.useRegister(background, c, l.random, "auditor")
	if len(l.acknowledged) == 0 || len(l.values) < 2 || l.grants == 0 {
		l.Errorf("too little happened: %d commits, %d versions, %d grants", len(l.acknowledged), len(l.values), l.grants)
	}
	l.auditLiveDomains(c)
}

func (l *load) bodies(c *fitz.Client, queue string) (bodies []string) {
	for message, err := range c.Queue().Peek(background, queue, nil) {
		l.must(err)
		bodies = append(bodies, string(message.Body))
	}
	return bodies
}

// auditLiveDomains sends a call and a notice from a follower's client to the leader's.
func (l *load) auditLiveDomains(c *fitz.Client) {
	other := l.connect("listener", l.awaitLeader())
	_, err := other.RPC().Serve(background, "rpc://test/sim/echo/run", func(_ context.Context, r *fitz.RPCRequest) ([]byte, error) { return r.Body, nil }, nil)
	l.must(err)
	notices, err := other.Notice().Subscribe(background, "notice://test/sim/news", nil)
	l.must(err)
	answer, err := c.RPC().Call(background, "rpc://test/sim/echo/run", []byte("hello"), nil)
	l.must(err)
	l.must(c.Notice().Publish(background, "notice://test/sim/news", answer))
	notice, err := notices.Next(l.within(time.Second))
	if l.must(err); string(notice.Body) != "hello" {
		l.Errorf("the notice is %q", notice.Body)
	}
}
