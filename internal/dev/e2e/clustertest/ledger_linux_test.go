package clustertest

import (
	"context"
	"iter"
	"strings"
	"sync"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

const (
	keysRoute    = "kv://test/ledger/keys"
	queueRoute   = "queue://test/ledger/messages"
	recordsRoute = "stream://test/ledger/records"

	// A commit writes a key, an order and a job. The worker turns each job into a receipt.
	ordersRoute   = "stream://test/ledger/orders"
	jobsRoute     = "queue://test/ledger/jobs"
	receiptsRoute = "stream://test/ledger/receipts"
)

// ledger records the outcome of every write. Each write stores its own name.
type ledger struct {
	mu       sync.Mutex
	writes   map[string]outcome
	receipts []string // of the jobs whose completion was acknowledged
}

type outcome struct {
	number uint64 // the message id or offset that the broker returned
	err    error
}

func newLedger() *ledger { return &ledger{writes: map[string]outcome{}} }

// writers returns a step for each kind of write.
func (l *ledger) writers() iter.Seq2[string, step] {
	type write func(ctx context.Context, c *fitz.Client, name string) (uint64, error)
	put := func(o *fitz.WriteOptions) write {
		return func(ctx context.Context, c *fitz.Client, name string) (uint64, error) {
			return 0, c.KV().Put(ctx, keysRoute, name, []byte(name), o)
		}
	}
	kinds := []struct {
		name  string
		write write
	}{
		{"put", put(nil)},
		{"buffered", put(&fitz.WriteOptions{Buffered: true})},
		{"send", func(ctx context.Context, c *fitz.Client, name string) (uint64, error) {
			return c.Queue().Send(ctx, queueRoute, []byte(name), nil)
		}},
		{"append", func(ctx context.Context, c *fitz.Client, name string) (uint64, error) {
			return c.Stream().Append(ctx, recordsRoute, nil, fitz.StreamEntry{Body: []byte(name)})
		}},
		{"commit", func(ctx context.Context, c *fitz.Client, name string) (uint64, error) {
			var commit fitz.Commit
			commit.Put(keysRoute, name, []byte(name), nil)
			commit.Append(ordersRoute, fitz.StreamEntry{Body: []byte(name)}, nil)
			commit.Send(jobsRoute, fitz.QueueEntry{Body: []byte(name)})
			_, err := c.Commit(ctx, &commit)
			return 0, err
		}},
	}
	return func(yield func(string, step) bool) {
		for _, kind := range kinds {
			recorded := func(ctx context.Context, c *fitz.Client, name string) error {
				number, err := kind.write(ctx, c, name)
				l.mu.Lock()
				defer l.mu.Unlock()
				l.writes[name] = outcome{number, err}
				return err
			}
			if !yield(kind.name, recorded) {
				return
			}
		}
	}
}

// work completes a job and appends its receipt in one commit.
func (l *ledger) work(ctx context.Context, c *fitz.Client, _ string) error {
	jobs, err := c.Queue().Receive(ctx, jobsRoute, nil)
	if err != nil || len(jobs) == 0 {
		return err
	}
	var commit fitz.Commit
	commit.Append(receiptsRoute, fitz.StreamEntry{Body: jobs[0].Body}, nil)
	if _, err := jobs[0].Commit(ctx, &commit); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.receipts = append(l.receipts, string(jobs[0].Body))
	return nil
}

// contents maps a route and a name to the id or offset of each copy that the cluster holds.
type contents map[[2]string][]uint64

func (s contents) add(route string, name []byte, number uint64) {
	key := [2]string{route, string(name)}
	s[key] = append(s[key], number)
}

func (s contents) of(route, name string) []uint64 { return s[[2]string{route, name}] }

func readContents(ctx context.Context, c *fitz.Client) (contents, error) {
	stored := contents{}
	for pair, err := range c.KV().Scan(ctx, keysRoute, nil) {
		if err != nil {
			return nil, err
		}
		stored.add(keysRoute, pair.Value, 0)
	}
	for _, route := range []string{recordsRoute, ordersRoute, receiptsRoute} {
		for record, err := range c.Stream().Read(route, nil).All(ctx) {
			if err != nil {
				return nil, err
			}
			stored.add(route, record.Body, record.Offset)
		}
	}
	for _, route := range []string{queueRoute, jobsRoute} {
		for message, err := range c.Queue().Peek(ctx, route, nil) {
			if err != nil {
				return nil, err
			}
			stored.add(route, message.Body, message.ID)
		}
	}
	return stored, nil
}

// verify checks that an acknowledged write is stored once, a rejected one is not, and any other is stored once or not
// at all.
func (l *ledger) verify(c *cluster) {
	t, client := c.t, c.connect(c.URL(0))
	var stored contents
	c.await(func() (err error) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		stored, err = readContents(ctx, client)
		return err
	})
	routes := map[string]string{"put": keysRoute, "buffered": keysRoute, "commit": keysRoute, "send": queueRoute, "append": recordsRoute}
	acknowledged := 0
	for name, o := range l.writes {
		kind, _, _ := strings.Cut(name, "-")
		copies := stored.of(routes[kind], name)
		switch {
		case len(copies) > 1:
			t.Errorf("%s is stored %d times", name, len(copies))
		case o.err == nil && len(copies) == 0:
			t.Errorf("%s was acknowledged and is lost", name)
		case o.err == nil && copies[0] != o.number:
			t.Errorf("%s was acknowledged as number %d and is stored as %d", name, o.number, copies[0])
		case o.err == nil:
			acknowledged++
		case fitz.OutcomeOf(o.err) == fitz.OutcomeRejected && len(copies) > 0:
			t.Errorf("%s is stored although it was rejected: %v", name, o.err)
		}
		orders, jobs, receipts := len(stored.of(ordersRoute, name)), len(stored.of(jobsRoute, name)), len(stored.of(receiptsRoute, name))
		if kind == "commit" && (orders != len(copies) || jobs+receipts != len(copies)) {
			t.Errorf("%s has %d keys, %d orders, %d jobs and %d receipts", name, len(copies), orders, jobs, receipts)
		}
	}
	for _, name := range l.receipts {
		if len(stored.of(receiptsRoute, name)) != 1 {
			t.Errorf("the acknowledged receipt of %s is not stored once", name)
		}
	}
	t.Logf("%d of %d writes and %d receipts were acknowledged", acknowledged, len(l.writes), len(l.receipts))
}
