package deploy_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/wire"
	. "github.com/fitzwire/fitz/internal/deploy"
)

var renamed = []string{"contract: shop", "contract: store"}

func TestAnotherContractsResourcesStayUntilTakenOver(t *testing.T) {
	w, ctx := start(t), t.Context()
	w.converge(shop(t), Options{})
	for _, o := range []Options{{Prune: true, Confirmed: true}, {TakeOver: "third"}} {
		made, err := apply(ctx, w.client, shop(t, renamed...), o)
		if _, rejected := errors.AsType[*Rejection](err); !rejected || made != "" || !strings.Contains(err.Error(), `"shop"`) {
			t.Fatalf("made %q: %v", made, err)
		}
	}
	store := shop(t, append(renamed, "schedules:", "x-schedules:")...)
	w.converge(store, Options{TakeOver: "shop"})
	if left := fmt.Sprint(must(OwnedBy(ctx, w.client, store, "shop"))); left != "[schedule "+digest+"]" {
		t.Errorf("shop keeps %s", left)
	}
	if made, err := apply(ctx, w.client, shop(t), Options{}); made != "" || err == nil {
		t.Errorf("the former owner made %q: %v", made, err)
	}
	made := w.converge(parse(t, nothing), Options{Prune: true})
	if strings.Count(made, "remove") != 1 || len(w.existing()) != 5 || must(Plan(ctx, w.client, store, PlanOptions{})) != nil {
		t.Errorf("made %q, and the broker has %v", made, w.existing())
	}
}

func TestPrunedResourcesAreFreeForAnotherContract(t *testing.T) {
	w := start(t)
	w.converge(shop(t), Options{})
	w.converge(parse(t, nothing), Options{Prune: true})
	w.converge(shop(t, renamed...), Options{})
}

func TestOnlyOneOfTwoConcurrentContractsGetsAResource(t *testing.T) {
	w, ctx := start(t), t.Context()
	held := w.Network().Hold(fitztest.Filter{Direction: fitztest.ToBroker, Type: wire.TypeKVWrite, Count: 1})
	first, client, c := make(chan error), w.Connect(), shop(t, "rate: 50", "rate: 1")
	go func() { first <- errOf(apply(ctx, client, c, Options{})) }()
	check(t, held.Await(ctx, 1))
	store := shop(t, renamed...)
	w.converge(store, Options{Wait: time.Minute})
	held.Release()
	if err := <-first; !strings.Contains(fmt.Sprint(err), "has just taken") || must(Plan(ctx, w.client, store, PlanOptions{})) != nil {
		t.Error(err)
	}
}

func TestPruneOfNamedRoutesKeepsTheOtherLostResources(t *testing.T) {
	w := start(t)
	w.converge(shop(t), Options{})
	made := must(apply(t.Context(), w.client, parse(t, nothing), Options{Prune: true, Only: []string{digest}}))
	if made != "remove schedule "+digest || len(w.existing()) != 5 {
		t.Errorf("made %q, and the broker has %v", made, w.existing())
	}
}
