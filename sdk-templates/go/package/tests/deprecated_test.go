//lint:file-ignore SA1019 These tests keep the deprecated names working.

package tests

import (
	"encoding/json"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

func TestSelectorMarshalsAsItsText(t *testing.T) {
	const text = `["lease://a/**",""]`
	var selectors []fitz.Selector
	if err := json.Unmarshal([]byte(text), &selectors); err != nil || !selectors[0].Matches("lease://a/b/c") {
		t.Fatal(selectors, err)
	}
	if got, err := json.Marshal(selectors); string(got) != text {
		t.Errorf("%s, %v", got, err)
	}
	wantCode(t, json.Unmarshal([]byte(`["lease://a*"]`), &selectors), fitz.ErrConfigInvalid)
}

func TestDeprecatedSelectorMethods(t *testing.T) {
	s, _ := fitz.ParseSelector("lease://a/b/c/**")
	only, ok := s.Route()
	if s.Exact() || !ok || only != "lease://a/b/c" || len(s.Masks()) != 1 ||
		!slices.Equal(s.Select([]string{"lease://a/b/d", only}), []string{only}) {
		t.Errorf("exact %v, route %q, masks %q", s.Exact(), only, s.Masks())
	}
}

func TestProgramOfAnEarlierSDK(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := fitztest.Start(t)
		c := connect(t, b, fitz.WithServiceName("billing"), fitz.WithLimits(fitz.Limits{
			Settle: fitz.DefaultSettle, PingInterval: fitz.DefaultPingInterval, PingTimeout: fitz.DefaultPingTimeout,
		}))
		sub, err := c.Lease().Subscribe(t.Context(), route, &fitz.SubscribeOptions{Buffer: 1 << 20})
		if err != nil {
			t.Fatal(err)
		}
		observer, err := c.Lease().Observe(route, &fitz.ObserveOptions{
			Coalesce: fitz.NoCoalesce, RepairLimit: 8, ListTimeout: time.Second,
		})
		if err != nil {
			t.Fatal(err)
		}
		acquire(t, c, route, time.Minute)
		if change, err := sub.Next(t.Context()); err != nil || change.Route != route {
			t.Error(change, err)
		}
		if stats := c.Stats(); stats.Subscriptions != 1 || stats.Observers != 1 {
			t.Errorf("%+v", stats)
		}
		for _, logged := range []string{sub.LogValue().Group()[0].String(), observer.LogValue().Group()[0].String()} {
			if logged != "selector="+route {
				t.Errorf("logged as %s", logged)
			}
		}

		pager := c.Lease().List(route, nil)
		_ = pager.Close()
		for _, err = range pager.All(t.Context()) {
			break
		}
		var e *fitz.Error
		if !errors.As(err, &e) || e.Class() != fitz.ClassConnectionClosed || e.Message == "" || e.Message != e.Text {
			t.Fatalf("listing after Close: %#v", err)
		}
		class := e.Class()
		if !class.Is(fitz.ClassConnectionError) || !class.Is(fitz.ClassFitzError) || class.Is(fitz.ClassServerError) {
			t.Errorf("wrong parents of %s", class)
		}
	})
}
