package counter_test

import (
	"testing"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

const first, second = "counter://acme/shop/first", "counter://acme/shop/second"

func put(t *testing.T, client *fitz.CounterClient, route string, value int64) {
	t.Helper()
	if err := client.Put(t.Context(), route, value, nil); err != nil {
		t.Fatal(err)
	}
}

func TestLimitCountsRoutesWithAValue(t *testing.T) {
	broker := fitztest.Start(t, fitztest.WithLimits(func(l *bounds.Limits) { l.CounterRoutesMax = 1 }))
	client := broker.Connect().Counter()
	put(t, client, first, 5)
	if err := client.Put(t.Context(), second, 6, nil); fitz.CodeOf(err) != fitz.CodeCounterFull {
		t.Fatalf("a second route: %v", err)
	}
	put(t, client, first, 0)
	put(t, client, second, -7)
	if value, err := client.Get(t.Context(), second, nil); value != -7 || err != nil {
		t.Errorf("got %d, %v", value, err)
	}
}

func TestSubscriberGetsMatchingChanges(t *testing.T) {
	client := fitztest.Start(t).Connect().Counter()
	changes, err := client.Subscribe(t.Context(), "counter://acme/*/second", nil)
	if err != nil {
		t.Fatal(err)
	}
	put(t, client, first, 5)
	put(t, client, second, 6)
	if change, err := changes.Next(t.Context()); change.Route != second || change.Value != 6 || err != nil {
		t.Errorf("got %+v, %v", change, err)
	}
}
