//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/fitzwire/fitz/conformance/brokerproc"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/testenv/testtool"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// world is a real broker with a data directory, and a customer.
type world struct {
	*testing.T
	shop
	ctx    context.Context
	broker *brokerproc.Broker
}

func newWorld(t *testing.T) *world {
	if testing.Short() {
		t.Skip("builds programs")
	}
	fitzd, err := testtool.Build("broker/cmd/fitzd")
	check(t, err)
	ctx, stop := context.WithTimeout(t.Context(), 5*time.Minute)
	t.Cleanup(stop)
	// A buffered commit stays unflushed until another change needs a flush, so that a kill is likely to take some.
	broker, err := brokerproc.Start(ctx, brokerproc.Options{Command: []string{fitzd, "--limit", "storage_flush_ms=60000"}})
	check(t, err)
	t.Cleanup(broker.Close)
	w := &world{T: t, ctx: ctx, broker: broker}
	w.shop = w.connect()
	return w
}

func (w *world) connect() shop {
	client, err := fitz.Connect(w.ctx, "fitz://"+w.broker.Address(brokerproc.TCP))
	check(w.T, err)
	w.Cleanup(func() { _ = client.Close() })
	return shop{client: client}
}

// crash kills the broker with SIGKILL and starts it again.
func (w *world) crash() {
	check(w.T, w.broker.Restart(w.ctx))
	w.shop = w.connect()
}

// start runs a function until what it returns is called, or until the test ends.
func (w *world) start(f func(context.Context)) (end func()) {
	ctx, stop := context.WithCancel(w.ctx)
	var running sync.WaitGroup
	running.Go(func() { f(ctx) })
	end = func() {
		stop()
		running.Wait()
	}
	w.Cleanup(end)
	return end
}

func (w *world) send(item, quantity string) string {
	id, err := w.client.Queue().Send(w.ctx, orders+item, []byte(quantity), nil)
	check(w.T, err)
	return fmt.Sprint(id)
}

// awaitSales returns the position behind the last sale of the orders.
func (w *world) awaitSales(ids map[string]bool) uint64 {
	ids = maps.Clone(ids)
	for sale, err := range w.client.Stream().Follow(sales+"*", nil).All(w.ctx) {
		check(w.T, err)
		if delete(ids, string(sale.Metadata)); len(ids) == 0 {
			return sale.Position
		}
	}
	panic("a reader that follows ends with an error")
}

// awaitBooks returns the books when they have reached a position.
func (w *world) awaitBooks(position uint64) map[string]uint64 {
	now := map[string]uint64{}
	for changes, err := range w.client.KV().WatchPrefix(w.ctx, books, "") {
		check(w.T, err)
		for _, change := range changes {
			now[change.Key], err = strconv.ParseUint(string(change.Value), 10, 64)
			check(w.T, err)
		}
		if now["position"] >= position {
			break
		}
	}
	return now
}

// audit expects that no order is sold twice, and that the books are the sum of the sales in front of their position.
func (w *world) audit(got map[string]uint64) {
	want, sold := map[string]uint64{"position": got["position"]}, map[string]bool{}
	for sale, err := range w.client.Stream().Read(sales+"*", nil).All(w.ctx) {
		check(w.T, err)
		if sold[string(sale.Metadata)] {
			w.Errorf("order %s is sold twice", sale.Metadata)
		}
		sold[string(sale.Metadata)] = true
		cents, err := strconv.ParseUint(string(sale.Body), 10, 64)
		check(w.T, err)
		if sale.Position <= got["position"] {
			want["cents/"+path.Base(sale.Route)] += cents
		}
	}
	if !maps.Equal(got, want) {
		w.Errorf("the books have %v, and the sales %v", got, want)
	}
}

// The steps share a broker, because to build it takes longer than they do.
func TestShop(t *testing.T) {
	w := newWorld(t)
	w.packTwoDeliveriesOfOneOrder()
	w.bookAtAnotherPosition()
	w.killUnderLoad()
	w.refuse()
}

func (w *world) packTwoDeliveriesOfOneOrder() {
	w.send("tea", "2")
	var deliveries []*fitz.QueueMessage
	for range 2 {
		delivered, err := w.client.Queue().Receive(w.ctx, orders+"tea", nil)
		if err != nil || len(delivered) != 1 {
			w.Fatalf("%d orders, %v", len(delivered), err)
		}
		deliveries = append(deliveries, delivered[0])
		w.crash()
	}
	quoting := w.shop
	end := w.start(func(ctx context.Context) { keep(ctx, quoting.quote) })
	for _, order := range deliveries {
		err := fitz.ErrRPCRouteNotRegistered
		for errors.Is(err, fitz.ErrRPCRouteNotRegistered) || errors.Is(err, fitz.ErrConnLost) {
			err = w.pack(w.ctx, order)
		}
		check(w.T, err)
	}
	end()
	if info, err := w.client.Stream().Info(w.ctx, sales+"tea"); err != nil || info.Next != 1 {
		w.Fatalf("%d sales of one order, %v", info.Next, err)
	}
}

// The books are behind the bookkeeper when a crash has taken a commit, and ahead when there was another bookkeeper.
func (w *world) bookAtAnotherPosition() {
	for sale, err := range w.client.Stream().Read(sales+"*", nil).All(w.ctx) {
		check(w.T, err)
		for _, attempt := range []struct {
			position uint64
			want     error
		}{{1, errMoved}, {0, nil}, {0, errMoved}} {
			if _, err := w.book(w.ctx, attempt.position, sale); !errors.Is(err, attempt.want) {
				w.Fatalf("at %d: %v, want %v", attempt.position, err, attempt.want)
			}
		}
	}
	if cents := w.awaitBooks(1)["cents/tea"]; cents != uint64(2*catalogue["tea"]) {
		w.Fatalf("%d cents for two of tea", cents)
	}
}

// Two shops run through kills, each of which comes while they work off orders.
func (w *world) killUnderLoad() {
	w.start(w.connect().run)
	w.start(w.connect().run)
	sent := map[string]bool{}
	for range 2 {
		first := w.send("milk", "1")
		sent[first] = true
		w.awaitBooks(w.awaitSales(map[string]bool{first: true}))
		for range 10 {
			for item := range catalogue {
				sent[w.send(item, "3")] = true
			}
		}
		w.crash()
	}
	w.audit(w.awaitBooks(w.awaitSales(sent)))
}

func (w *world) refuse() {
	notices, err := w.client.Notice().Subscribe(w.ctx, news+"*", nil)
	check(w.T, err)
	for _, order := range [][2]string{{"caviar", "1"}, {"tea", "many"}, {"tea", "0"}} {
		want := "order " + w.send(order[0], order[1]) + " "
		for {
			notice, err := notices.Next(w.ctx)
			check(w.T, err)
			if verdict, found := strings.CutPrefix(string(notice.Body), want); found {
				if !strings.HasPrefix(verdict, "refused") {
					w.Errorf("%v: %s", order, verdict)
				}
				break
			}
		}
	}
	dead := 0
	for _, err := range w.client.Queue().Peek(w.ctx, orders+"tea", &fitz.PeekOptions{State: fitz.QueueMessageStateDead}) {
		check(w.T, err)
		dead++
	}
	if dead != 2 {
		w.Errorf("%d dead letters for two invalid orders of tea", dead)
	}
}
