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
)

// Routes. Those that end with a slash are followed by the name of an item.
const (
	customers  = "schedule://shop/customers/minute/arrive"
	arrivals   = "queue://shop/customers/arrivals"
	orders     = "queue://shop/orders/"
	shelves    = "lease://shop/shelves/"
	prices     = "rpc://shop/prices/"
	sales      = "stream://shop/sales/"
	bookkeeper = "lease://shop/office/books"
	books      = "kv://shop/office/books"
	news       = "notice://shop/news/"
)

// catalogue has the prices in cents.
var catalogue = map[string]int{"bread": 320, "coffee": 890, "honey": 650, "milk": 120, "tea": 450}

const (
	waveEvery  = 10 * time.Second
	waveOrders = 15
	leaseTTL   = 10 * time.Second
)

type shop struct {
	client  *fitz.Client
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
	shop{client, time.Second}.run(ctx)
}

// run runs every part until ctx ends.
func (s shop) run(ctx context.Context) {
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
func (s shop) feed(ctx context.Context) error {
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
func (s shop) order(ctx context.Context, span time.Duration) error {
	items := slices.Collect(maps.Keys(catalogue))
	for delay := time.Duration(0); delay < span; delay += waveEvery {
		for range waveOrders {
			item, quantity := items[rand.N(len(items))], strconv.Itoa(1+rand.N(5))
			_, err := s.client.Queue().Send(ctx, orders+item, []byte(quantity), &fitz.SendOptions{Delay: delay})
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// quote answers calls with the price of an item, or with 0 when it is not in the catalogue.
func (s shop) quote(ctx context.Context) error {
	worker, err := s.client.RPC().Serve(ctx, prices+"*", func(_ context.Context, r *fitz.RPCRequest) ([]byte, error) {
		return fmt.Append(nil, catalogue[path.Base(r.Route)]), nil
	}, nil)
	if err != nil {
		return err
	}
	<-ctx.Done()
	return worker.Close()
}

// worker returns a part that takes one order at a time, and holds the shelf of its item while it packs it.
func (s shop) worker(name string) func(context.Context) error {
	handle := func(ctx context.Context, order *fitz.QueueMessage) error {
		shelf, as := shelves+path.Base(order.Route), &fitz.AcquireOptions{OwnerID: name}
		return s.client.Lease().Run(ctx, shelf, leaseTTL, as, func(ctx context.Context, _ *fitz.Lease) error {
			return s.pack(ctx, order)
		})
	}
	return func(ctx context.Context) error {
		consumer, err := s.client.Queue().Consume(ctx, orders+"*", handle, &fitz.ConsumeOptions{Concurrency: 1})
		if err != nil {
			return err
		}
		defer consumer.Close()
		return consumer.Wait(ctx)
	}
}

// pack appends the sale of an order to the log of its item, once, however often the order is delivered.
func (s shop) pack(ctx context.Context, order *fitz.QueueMessage) error {
	item, id := path.Base(order.Route), strconv.FormatUint(order.ID, 10)
	answer, err := s.client.RPC().Call(ctx, prices+item, nil, nil)
	if err != nil {
		return err
	}
	price, err := strconv.ParseUint(string(answer), 10, 32)
	if err != nil {
		return err
	}
	quantity, err := strconv.ParseUint(string(order.Body), 10, 16)
	if err != nil || quantity == 0 || price == 0 {
		// Returning an error would retry the order forever. A dead letter waits for an operator.
		if err := order.Reject(ctx, "unknown item or invalid quantity"); err != nil {
			return err
		}
		return s.client.Notice().Publish(ctx, news+item, fmt.Appendf(nil, "order %s refused: %.20q", id, order.Body))
	}
	if err := pause(ctx, s.packing); err != nil { // the work
		return err
	}
	var commit fitz.Commit
	commit.Append(sales+item, fitz.StreamEntry{Metadata: []byte(id), Body: fmt.Append(nil, quantity*price)}, nil)
	_, err = order.Commit(ctx, &commit)
	if errors.Is(err, fitz.ErrQueueMessageNotFound) {
		return nil // another delivery has sold it
	}
	return err
}

// keepBooks projects the sales for as long as this program is the bookkeeper.
func (s shop) keepBooks(ctx context.Context) error {
	as := &fitz.AcquireOptions{OwnerID: "bookkeeper", Wait: 24 * time.Hour}
	return s.client.Lease().Run(ctx, bookkeeper, leaseTTL, as, func(ctx context.Context, _ *fitz.Lease) error {
		return s.project(ctx)
	})
}

// project books every sale after the stored position.
func (s shop) project(ctx context.Context) error {
	var position uint64
	err := s.client.KV().View(ctx, books, func(tx *fitz.KVTransaction) (err error) {
		position, err = number(ctx, tx, "position")
		return err
	})
	if err != nil {
		return err
	}
	for sale, err := range s.client.Stream().Follow(sales+"*", &fitz.ReadOptions{From: position}).All(ctx) {
		if err != nil {
			return err
		}
		total, err := s.book(ctx, position, sale)
		if err != nil {
			return err
		}
		position = sale.Position
		text := fmt.Appendf(nil, "order %s sold for %s cents, %d in all", sale.Metadata, sale.Body, total)
		if err := s.client.Notice().Publish(ctx, news+path.Base(sale.Route), text); err != nil {
			return err
		}
	}
	return nil
}

var errMoved = errors.New("the books are at another position")

// book atomically adds a sale to its item's total and advances the position.
func (s shop) book(ctx context.Context, position uint64, sale fitz.StreamRecord) (total uint64, err error) {
	key := "cents/" + path.Base(sale.Route)
	cents, err := strconv.ParseUint(string(sale.Body), 10, 64)
	if err != nil {
		log.Printf("%s: record %d is no sale, and counts as 0", sale.Route, sale.Offset)
		cents = 0
	}
	err = s.client.KV().Update(ctx, books, &fitz.WriteOptions{Buffered: true}, func(tx *fitz.KVTransaction) error {
		stored, err := number(ctx, tx, "position")
		if err != nil {
			return err
		}
		if stored != position {
			return errMoved
		}
		if total, err = number(ctx, tx, key); err != nil {
			return err
		}
		total += cents
		_ = tx.Put(ctx, key, fmt.Append(nil, total)) // when it fails, so does the next
		return tx.Put(ctx, "position", fmt.Append(nil, sale.Position))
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
