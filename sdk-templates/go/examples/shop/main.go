// Command shop is a small system that uses all seven domains. docs/guides/example-shop.md walks through it.
//
// It runs until it is interrupted, with the broker of FITZ_URL. Several may run at once.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"maps"
	"math/rand/v2"
	"os"
	"os/signal"
	"path"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/sdk-templates/go/examples/shop/internal/shop"
)

// The routes that carry no JSON. The others are in fitz.contract.yaml.
const (
	customers  = "schedule://shop/customers/minute/arrive"
	arrivals   = "queue://shop/customers/arrivals"
	shelves    = "lease://shop/shelves/" // and an item
	bookkeeper = "lease://shop/office/books"
	books      = "kv://shop/office/books"
)

// catalogue has the prices in cents.
var catalogue = map[string]int64{"bread": 320, "coffee": 890, "honey": 650, "milk": 120, "tea": 450}

const (
	waveEvery  = 10 * time.Second
	waveOrders = 15
	leaseTTL   = 10 * time.Second
)

type store struct {
	client  *fitz.Client
	shop    *shop.Handles
	packing time.Duration // of one order
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	log.SetFlags(0)
	log.SetPrefix("shop   ")
	client, err := fitz.Connect(ctx, "")
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	store{client, shop.New(client), time.Second}.run(ctx)
}

// run runs every part until ctx ends.
func (s store) run(ctx context.Context) {
	var parts sync.WaitGroup
	parts.Go(func() { keep(ctx, s.quote) })
	parts.Go(func() { keep(ctx, s.feed) })
	for _, name := range []string{"mia", "noor", "omar"} {
		parts.Go(func() { keep(ctx, s.worker(name)) })
	}
	parts.Go(func() { keep(ctx, s.keepBooks) })
	parts.Wait()
}

// keep restarts a part whenever it fails. All state is in the broker.
func keep(ctx context.Context, part func(context.Context) error) {
	for ctx.Err() == nil {
		if err := part(ctx); ctx.Err() == nil {
			log.Println("a part starts again after:", err)
			_ = pause(ctx, time.Second) // the loop checks ctx
		}
	}
}

func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// feed turns each job of the schedule into a minute's orders.
func (s store) feed(ctx context.Context) error {
	_, err := s.client.Schedule().Define(ctx, customers, "* * * * *", nil, &fitz.DefineOptions{Queue: arrivals})
	if err != nil {
		return err
	}
	// The first job is up to a minute away.
	if err := s.order(ctx, time.Until(time.Now().Truncate(time.Minute).Add(time.Minute))); err != nil {
		return err
	}
	arrive := func(ctx context.Context, _ *fitz.QueueMessage) error { return s.order(ctx, time.Minute) }
	consumer, err := s.client.Queue().Consume(ctx, arrivals, arrive, nil)
	if err != nil {
		return err
	}
	defer consumer.Close()
	return consumer.Wait(ctx)
}

// order generates the orders for a time span, as delayed messages that become ready in waves.
func (s store) order(ctx context.Context, span time.Duration) error {
	items := slices.Collect(maps.Keys(catalogue))
	for delay := time.Duration(0); delay < span; delay += waveEvery {
		for range waveOrders {
			item, order := items[rand.N(len(items))], shop.Order{Quantity: 1 + rand.Int32N(5)}
			if _, err := s.shop.Orders(item).Send(ctx, order, &fitz.SendOptions{Delay: delay}); err != nil {
				return err
			}
		}
	}
	return nil
}

// quote answers calls with the price of an order, or with none for an unknown item or an invalid quantity.
func (s store) quote(ctx context.Context) error {
	answer := func(_ context.Context, order shop.Order, r *fitz.RPCRequest) (price shop.Price, _ error) {
		if cents := catalogue[path.Base(r.Route)] * int64(order.Quantity); cents > 0 {
			price.Cents = &cents
		}
		return price, nil
	}
	worker, err := s.shop.AnyPrices().Serve(ctx, answer, nil)
	if err != nil {
		return err
	}
	<-ctx.Done()
	return worker.Close()
}

// worker returns a part that takes one order at a time, and holds the shelf of its item while it packs it.
func (s store) worker(name string) func(context.Context) error {
	handle := func(ctx context.Context, order shop.Order, job *fitz.QueueMessage) error {
		shelf, as := shelves+path.Base(job.Route), &fitz.AcquireOptions{OwnerID: name}
		return s.client.Lease().Run(ctx, shelf, leaseTTL, as, func(ctx context.Context, _ *fitz.Lease) error {
			return s.pack(ctx, order, job)
		})
	}
	return func(ctx context.Context) error {
		orders := s.shop.AnyOrders().WithRejectUndecodable()
		consumer, err := orders.Consume(ctx, handle, &fitz.ConsumeOptions{Concurrency: 1})
		if err != nil {
			return err
		}
		defer consumer.Close()
		return consumer.Wait(ctx)
	}
}

// pack appends the sale of an order to the log of its item, once, however often the order is delivered.
func (s store) pack(ctx context.Context, order shop.Order, job *fitz.QueueMessage) error {
	item, id := path.Base(job.Route), int64(job.ID)
	price, err := s.shop.Prices(item).Call(ctx, order, nil)
	if err != nil {
		return err
	}
	if price.Cents == nil {
		// Returning an error would retry the order forever. A dead letter waits for an operator.
		if err := job.Reject(ctx, "unknown item or invalid quantity"); err != nil {
			return err
		}
		return s.shop.News(item).Publish(ctx, shop.News{Value: shop.Refused{Order: id}})
	}
	if err := pause(ctx, s.packing); err != nil { // the work
		return err
	}
	sales := s.shop.Sales(item)
	sale, err := sales.Encode(shop.Sale{Order: id, Cents: *price.Cents})
	if err != nil {
		return err
	}
	var commit fitz.Commit
	commit.Append(sales.Route(), fitz.StreamEntry{Body: sale}, nil)
	_, err = job.Commit(ctx, &commit)
	if errors.Is(err, fitz.ErrQueueMessageNotFound) {
		return nil // another delivery has sold it
	}
	return err
}

// keepBooks projects the sales for as long as this program is the bookkeeper.
func (s store) keepBooks(ctx context.Context) error {
	as := &fitz.AcquireOptions{OwnerID: "bookkeeper", Wait: 24 * time.Hour}
	return s.client.Lease().Run(ctx, bookkeeper, leaseTTL, as, func(ctx context.Context, _ *fitz.Lease) error {
		return s.project(ctx)
	})
}

// project books every sale after the stored position.
func (s store) project(ctx context.Context) error {
	var position uint64
	err := s.client.KV().View(ctx, books, func(tx *fitz.KVTransaction) (err error) {
		position, err = number(ctx, tx, "position")
		return err
	})
	if err != nil {
		return err
	}
	for sale, err := range s.shop.AnySales().Follow(&fitz.ReadOptions{From: position}).All(ctx) {
		if errors.Is(err, fitz.ErrPayloadInvalid) {
			log.Println("a record counts as 0:", err)
		} else if err != nil {
			return err
		}
		item := path.Base(sale.Route)
		total, err := s.book(ctx, item, sale.Value.Cents, position, sale.Position)
		if err != nil {
			return err
		}
		position = sale.Position
		sold := shop.Sold{Sale: sale.Value, Total: total}
		if err := s.shop.News(item).Publish(ctx, shop.News{Value: sold}); err != nil {
			return err
		}
	}
	return nil
}

var errMoved = errors.New("the books are at another position")

// book atomically adds a sale to its item's total and advances the position.
func (s store) book(ctx context.Context, item string, cents int64, position, next uint64) (total int64, err error) {
	key := "cents/" + item
	err = s.client.KV().Update(ctx, books, &fitz.WriteOptions{Buffered: true}, func(tx *fitz.KVTransaction) error {
		stored, err := number(ctx, tx, "position")
		if err != nil {
			return err
		}
		if stored != position {
			return errMoved
		}
		before, err := number(ctx, tx, key)
		if err != nil {
			return err
		}
		total = int64(before) + max(cents, 0)
		_ = tx.Put(ctx, key, fmt.Append(nil, total)) // when it fails, so does the next
		return tx.Put(ctx, "position", fmt.Append(nil, next))
	})
	return total, err
}

// number returns the value of a key, or 0 when it is absent.
func number(ctx context.Context, tx *fitz.KVTransaction, key string) (uint64, error) {
	value, found, err := tx.Get(ctx, key)
	if err != nil || !found {
		return 0, err
	}
	return strconv.ParseUint(string(value), 10, 64)
}
