//go:build unix

package main

import (
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/wire"
)

var kills = flag.Int("kills", 3, "how often TestKilled and TestBankUnderKills kill the broker")

// parts is how many keys, records or definitions one change has.
const parts = 3

// register is a number that one client counts up in a domain, with changes of several parts.
type register struct {
	route string
	read  func(c *caller, route string) uint64 // fails the caller unless all parts agree
	write func(c *caller, route string, n uint64, sync bool) (flushed bool)

	sent, durable uint64
}

func registers() []*register {
	var all []*register
	for i := range 4 {
		all = append(all,
			&register{route: fmt.Sprint("kv://r/a/", i), read: readKV, write: writeKV},
			&register{route: fmt.Sprint("stream://r/a/", i), read: readStream, write: writeStream})
	}
	return append(all, &register{route: "schedule://r/a/s/", read: readSchedules, write: writeSchedules})
}

// verify is ST-02 and ST-03: the number is at least the last one that was flushed, and has been sent. What a start has found is durable.
func (r *register) verify(c *caller) bool {
	n := r.read(c, r.route)
	if c.err == nil && (n < r.durable || n > r.sent) {
		c.err = fmt.Errorf("%s has change %d, want %d to %d", r.route, n, r.durable, r.sent)
	}
	if c.err == nil {
		r.sent, r.durable = n, n
	}
	return c.err == nil
}

// count makes the next change.
func (r *register) count(c *caller, sync bool) bool {
	if r.sent++; r.write(c, r.route, r.sent, sync) {
		r.durable = r.sent
	}
	return c.err == nil
}

// numbered returns a value of some size that begins with a number.
func numbered(n uint64) []byte { return fmt.Appendf(nil, "%-2000d", n) }

// agree returns the number of the values, 0 for none.
func agree(c *caller, values [][]byte) uint64 {
	if len(values) == 0 || c.err != nil {
		return 0
	}
	n, _ := strconv.ParseUint(strings.TrimSpace(string(values[0])), 10, 64) // the comparison finds what fails
	if len(values) != parts || slices.ContainsFunc(values, func(v []byte) bool { return !slices.Equal(v, numbered(n)) }) {
		c.err = fmt.Errorf("half a change: %.9q", values)
	}
	return n
}

func writeKV(c *caller, route string, n uint64, sync bool) bool {
	begin, begun := &wire.KVBeginRequest{Route: route, Mode: wire.KVTxModeReadWrite}, wire.KVBeginReply{}
	if sync {
		begin.Persistence = wire.KVPersistenceSync
	}
	c.call(wire.TypeKVBegin, begin, &begun)
	c.call(wire.TypeKVDeleteRange, &wire.KVDeleteRangeRequest{Tx: begun.Tx, Route: route, End: []byte{0xff}}, nil)
	for part := range parts {
		c.call(wire.TypeKVPut, &wire.KVPutRequest{Tx: begun.Tx, Route: route, Key: fmt.Append(nil, part, n), Value: numbered(n)}, nil)
	}
	return c.call(wire.TypeKVCommit, &wire.KVCommitRequest{Tx: begun.Tx, Route: route}, nil) && sync
}

func readKV(c *caller, route string) uint64 {
	var begun wire.KVBeginReply
	var page wire.KVScanReply
	c.call(wire.TypeKVBegin, &wire.KVBeginRequest{Route: route}, &begun)
	c.call(wire.TypeKVScan, &wire.KVScanRequest{Tx: begun.Tx, Route: route}, &page)
	c.call(wire.TypeKVRollback, &wire.KVRollbackRequest{Tx: begun.Tx, Route: route}, nil)
	var values [][]byte
	for _, pair := range page.Pairs {
		values = append(values, pair.Value)
	}
	return agree(c, values)
}

func writeStream(c *caller, route string, n uint64, sync bool) bool {
	var begun wire.StreamBeginReply
	c.call(wire.TypeStreamBegin, &wire.StreamBeginRequest{Route: route}, &begun)
	for offset := parts * (n - 1); offset < parts*n; offset++ {
		c.call(wire.TypeStreamAppend, &wire.StreamAppendRequest{AppendSession: begun.AppendSession, ExpectedOffset: offset, Body: numbered(n)}, nil)
	}
	return c.call(wire.TypeStreamCommit, &wire.StreamCommitRequest{AppendSession: begun.AppendSession, Sync: sync}, nil) && sync
}

// readStream reads the last commit. That no record is missing in front of it is for fitzd check.
func readStream(c *caller, route string) uint64 {
	var begun wire.StreamBeginReply
	c.call(wire.TypeStreamBegin, &wire.StreamBeginRequest{Route: route}, &begun)
	if !c.call(wire.TypeStreamRollback, &wire.StreamRollbackRequest{AppendSession: begun.AppendSession}, nil) {
		return 0
	}
	next := binary.BigEndian.Uint64(begun.Data)
	var values [][]byte
	for more := true; more; {
		var reply wire.StreamReadReply
		from := next - min(next, parts) + uint64(len(values))
		c.call(wire.TypeStreamRead, &wire.StreamReadRequest{Selector: route, FromOffset: from, Limit: 2 * parts}, &reply)
		for _, item := range reply.Page.Items {
			values = append(values, item.Content.Stored.Entry.Body)
		}
		more = reply.Page.HasMore
	}
	if n := agree(c, values); c.err == nil && n*parts != next {
		c.err = fmt.Errorf("%s ends at %d with change %d", route, next, n)
	}
	return next / parts
}

func writeSchedules(c *caller, route string, n uint64, _ bool) bool {
	batch := &wire.ScheduleCreateBatchRequest{}
	for part := range parts {
		batch.Entries = append(batch.Entries, wire.ScheduleEntry{Route: fmt.Sprint(route, part), Cron: "* * * * *", Payload: numbered(n)})
	}
	return c.call(wire.TypeScheduleCreateBatch, batch, nil)
}

func readSchedules(c *caller, _ string) uint64 {
	var page wire.ScheduleListV2Reply
	c.call(wire.TypeScheduleListV2, &wire.ScheduleListV2Request{}, &page)
	var values [][]byte
	for _, e := range page.Entries {
		values = append(values, e.Payload)
	}
	return agree(c, values)
}

const (
	jobs        = "queue://r/a/jobs"
	workers     = 64 // producers, and as many consumers
	reservation = time.Second
)

// ledger has what producers and consumers have seen of the queue.
type ledger struct {
	mu         sync.Mutex
	sends      map[string]int    // ENQUEUE requests by body; all but the last were cut by a kill
	bodies     map[uint64]string // by id
	deliveries map[uint64][]*delivery
}

type delivery struct {
	life       int
	asked, got time.Time
	completed  bool
}

// producer sends each body until it is acknowledged.
type producer struct{ name, acknowledged int }

func (l *ledger) produce(c *caller, p *producer) bool {
	body := fmt.Sprint(p.name, "/", p.acknowledged)
	l.mu.Lock()
	l.sends[body]++
	l.mu.Unlock()
	var reply wire.QueueEnqueueReply
	if c.call(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: jobs, Body: []byte(body)}, &reply) {
		p.acknowledged++
		l.name(c, reply.MessageID, body)
	}
	return c.err == nil
}

// name is Q-22.
func (l *ledger) name(c *caller, id uint64, body string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if other, used := l.bodies[id]; used && other != body {
		c.err = fmt.Errorf("the id %d is that of %s and of %s", id, other, body)
	}
	l.bodies[id] = body
}

// consume handles some messages. It lets the first reservation of some expire.
func (l *ledger) consume(c *caller, life int) bool {
	var reply wire.QueueReserveReply
	asked := time.Now()
	c.call(wire.TypeQueueReserve, &wire.QueueReserveRequest{
		Selector: jobs, Reservation: uint64(reservation / time.Second), Batch: 4, HasBatch: true, Wait: 1, HasWait: true}, &reply)
	for _, m := range reply.Messages {
		d := &delivery{life: life, asked: asked, got: time.Now()}
		l.name(c, m.MessageID, string(m.Body))
		l.mu.Lock()
		l.deliveries[m.MessageID] = append(l.deliveries[m.MessageID], d)
		first := len(l.deliveries[m.MessageID]) == 1
		l.mu.Unlock()
		if first && m.MessageID%50 == 0 {
			continue
		}
		d.completed = c.call(wire.TypeQueueComplete, &wire.QueueCompleteRequest{Route: jobs, MessageID: m.MessageID, Token: m.Token}, nil)
		if r := (refusal{}); errors.As(c.err, &r) && time.Since(asked) >= reservation &&
			slices.Contains([]wire.Code{wire.CodeQueueInflightExpired, wire.CodeQueueMessageNotFound, wire.CodeQueueInvalidToken}, wire.Code(r.Code)) {
			c.err = nil // the machine was slow
		}
	}
	return c.err == nil
}

// audit checks that the bodies sent are those handled, and explains every duplicate.
func (l *ledger) audit(t *testing.T) string {
	copies := map[string]int{}
	var resent, afterKill, afterExpiry int
	for id, body := range l.bodies {
		all := l.deliveries[id]
		if copies[body]++; len(all) == 0 || copies[body] > l.sends[body] {
			t.Fatalf("message %d with the body %s: %d deliveries, copy %d of %d", id, body, len(all), copies[body], l.sends[body])
		}
		for i, d := range all {
			for j, other := range all {
				follows := d.got.Sub(other.asked) >= reservation // d can have come after the expiry of the other
				if i != j && (other.completed && (d.life > other.life || d.completed) ||
					d.life == other.life && !follows && (d.completed || other.got.Sub(d.asked) < reservation)) {
					t.Fatalf("message %d is delivered as %+v and as %+v", id, d, other)
				}
			}
			if i > 0 && all[i-1].life < d.life {
				afterKill++
			} else if i > 0 {
				afterExpiry++
			}
		}
	}
	for body := range l.sends {
		if resent += copies[body] - 1; copies[body] == 0 {
			t.Fatalf("the body %s is lost", body)
		}
	}
	return fmt.Sprintf("%d bodies; duplicates: %d sent again after a kill, %d delivered again after a kill, %d after an expiry", len(l.sends), resent, afterKill, afterExpiry)
}

// clients run against one process.
type clients struct {
	*process
	sync.WaitGroup
	left    atomic.Int64 // changes until enough is closed
	enough  chan struct{}
	ending  atomic.Bool // the end of a connection is expected
	dialled []*caller
}

func (p *process) clients(changes int) *clients {
	g := &clients{process: p, enough: make(chan struct{})}
	g.left.Store(int64(changes))
	return g
}

// run calls work in a session and a goroutine of its own.
func (g *clients) run(work func(*caller)) {
	c := g.dial()
	g.dialled = append(g.dialled, c)
	g.Go(func() {
		if work(c); c.err != nil && !(errors.Is(c.err, errGone) && g.ending.Load()) {
			g.Errorf("%v\n%s", c.err, &g.log)
			g.kill()
		}
	})
}

// changed counts a change that has succeeded.
func (g *clients) changed() {
	if g.left.Add(-1) == 0 {
		close(g.enough)
	}
}

func (g *clients) count(all []*register) {
	for _, r := range all {
		g.run(func(c *caller) {
			for more := r.verify(c); more && r.count(c, rand.IntN(2) == 0); {
				g.changed()
			}
		})
	}
}

func (g *clients) awaitEnough() {
	select {
	case <-g.enough:
	case <-g.ended:
	}
}

// end kills the process, and waits for the clients.
func (g *clients) end() {
	g.ending.Store(true)
	g.kill()
	g.Wait()
	for _, c := range g.dialled {
		c.close()
	}
	if g.Failed() {
		g.FailNow()
	}
}

// ST-01 to ST-03, Q-17, Q-22: the broker gets SIGKILL at random moments, also during its start, under clients of all four domains.
func TestKilled(t *testing.T) {
	dir, all, producers := filepath.Join(t.TempDir(), "data"), registers(), make([]producer, workers)
	l := &ledger{sends: map[string]int{}, bodies: map[uint64]string{}, deliveries: map[uint64][]*delivery{}}
	args, startTook := []string{"--data-dir", dir, "--limit", "storage_memtable_bytes=262144"}, 20*time.Millisecond
	book := newJobBook()
	args = append(args, "--limit", "queue_resume_ms=3600000", "--limit", "queue_key_ms=3600000")
	consume := func(g *clients, life int) {
		book.work(g, life == *kills)
		for range workers {
			g.run(func(c *caller) {
				for l.consume(c, life) {
				}
			})
		}
	}
	for life := range *kills {
		if life%3 == 0 {
			early := launch(t, fault{}, "", args...)
			time.Sleep(rand.N(startTook)) // any moment will do
			early.kill()
		}
		began := time.Now()
		g := launch(t, fault{}, "", args...).await().clients(1 + rand.IntN(1000))
		startTook = time.Since(began)
		consume(g, life)
		g.count(all)
		book.produce(g, false)
		for i := range producers {
			producers[i].name = i
			g.run(func(c *caller) {
				for l.produce(c, &producers[i]) {
					g.changed()
				}
			})
		}
		g.awaitEnough()
		if g.end(); life%100 == 0 {
			checkData(t, dir)
		}
	}

	g := launch(t, fault{}, "", args...).await().clients(0)
	for i := range producers {
		g.run(func(c *caller) { l.produce(c, &producers[i]) })
	}
	for _, r := range all {
		g.run(func(c *caller) { r.verify(c) })
	}
	book.produce(g, true)
	g.Wait()
	consume(g, *kills)
	g.until("empty", func(s adminapi.Status) bool { return s.Queue.Ready+s.Queue.Delayed+s.Queue.Reserved == 0 })
	left := peekAll(g)
	g.end()
	fmt.Println(book.audit(t, left))
	fmt.Printf("%d kills under load and %d in the start; %s\n%s", *kills, (*kills+2)/3, l.audit(t), checkData(t, dir))
}
