//go:build unix

package main

import (
	"context"
	"errors"
	"maps"
	"path"
	"strconv"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/fitzwire/fitz/conformance/brokerproc"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/testenv/testtool"
	"github.com/fitzwire/fitz/sdk-templates/go/examples/shop/internal/shop"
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
	store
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
	w.store = w.connect()
	return w
}

func (w *world) connect() store {
	client, err := fitz.Connect(w.ctx, "fitz://"+w.broker.Address(brokerproc.TCP))
	check(w.T, err)
	w.Cleanup(func() { _ = client.Close() })
	return store{client: client, shop: shop.New(client)}
}

// crash kills the broker with SIGKILL and starts it again.
func (w *world) crash() {
	check(w.T, w.broker.Restart(w.ctx))
	w.store = w.connect()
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

func (w *world) send(item string, quantity int32) int64 {
	id, err := w.shop.Orders(item).Send(w.ctx, shop.Order{Quantity: quantity}, nil)
	check(w.T, err)
	return int64(id)
}

// awaitSales returns the position behind the last sale of the orders.
func (w *world) awaitSales(ids map[int64]bool) uint64 {
	ids = maps.Clone(ids)
	for sale, err := range w.shop.AnySales().Follow(nil).All(w.ctx) {
		check(w.T, err)
		if delete(ids, sale.Value.Order); len(ids) == 0 {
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
	want, sold := map[string]uint64{"position": got["position"]}, map[int64]bool{}
	for sale, err := range w.shop.AnySales().Read(nil).All(w.ctx) {
		check(w.T, err)
		if sold[sale.Value.Order] {
			w.Errorf("order %d is sold twice", sale.Value.Order)
		}
		sold[sale.Value.Order] = true
		if sale.Position <= got["position"] {
			want["cents/"+path.Base(sale.Route)] += uint64(sale.Value.Cents)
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
	w.send("tea", 2)
	var deliveries []*fitz.QueueMessage
	for range 2 {
		delivered, err := w.client.Queue().Receive(w.ctx, w.shop.Orders("tea").Route(), nil)
		if err != nil || len(delivered) != 1 {
			w.Fatalf("%d orders, %v", len(delivered), err)
		}
		deliveries = append(deliveries, delivered[0])
		w.crash()
	}
	quoting := w.store
	end := w.start(func(ctx context.Context) { keep(ctx, quoting.quote) })
	for _, job := range deliveries {
		err := fitz.ErrRPCRouteNotRegistered
		for errors.Is(err, fitz.ErrRPCRouteNotRegistered) || errors.Is(err, fitz.ErrConnLost) {
			err = w.pack(w.ctx, shop.Order{Quantity: 2}, job)
		}
		check(w.T, err)
	}
	end()
	if info, err := w.client.Stream().Info(w.ctx, w.shop.Sales("tea").Route()); err != nil || info.Next != 1 {
		w.Fatalf("%d sales of one order, %v", info.Next, err)
	}
}

// The books are behind the bookkeeper when a crash has taken a commit, and ahead when there was another bookkeeper.
func (w *world) bookAtAnotherPosition() {
	for sale, err := range w.shop.AnySales().Read(nil).All(w.ctx) {
		check(w.T, err)
		for _, attempt := range []struct {
			position uint64
			want     error
		}{{1, errMoved}, {0, nil}, {0, errMoved}} {
			if _, err := w.book(w.ctx, "tea", sale.Value.Cents, attempt.position, sale.Position); !errors.Is(err, attempt.want) {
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
	sent := map[int64]bool{}
	for range 2 {
		first := w.send("milk", 1)
		sent[first] = true
		w.awaitBooks(w.awaitSales(map[int64]bool{first: true}))
		for range 10 {
			for item := range catalogue {
				sent[w.send(item, 3)] = true
			}
		}
		w.crash()
	}
	w.audit(w.awaitBooks(w.awaitSales(sent)))
}

func (w *world) refuse() {
	news, err := w.shop.AnyNews().Subscribe(w.ctx, nil)
	check(w.T, err)
	for _, order := range []struct {
		item     string
		quantity int32
	}{{"caviar", 1}, {"tea", -1}, {"tea", 0}} {
		want := shop.Refused{Order: w.send(order.item, order.quantity)}
		for {
			notice, err := news.Next(w.ctx)
			check(w.T, err)
			if sold, ok := notice.Value.Value.(shop.Sold); ok && sold.Sale.Order == want.Order {
				w.Fatalf("%v is sold", order)
			}
			if notice.Value.Value == want {
				break
			}
		}
	}
	// A job that is no order becomes a dead letter too.
	id, err := w.client.Queue().Send(w.ctx, w.shop.Orders("tea").Route(), []byte("many"), nil)
	check(w.T, err)
	_, err = w.shop.Orders("tea").Wait(w.ctx, id, time.Minute, nil)
	check(w.T, err)
	dead := 0
	for _, err := range w.client.Queue().Peek(w.ctx, w.shop.Orders("tea").Route(), &fitz.PeekOptions{State: fitz.QueueMessageStateDead}) {
		check(w.T, err)
		dead++
	}
	if dead != 3 {
		w.Errorf("%d dead letters for three invalid orders of tea", dead)
	}
}
