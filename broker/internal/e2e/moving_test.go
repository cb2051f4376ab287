package e2e_test

import (
	"context"
	"errors"
	"net/http"
	"testing"

	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/settings"
)

func TestFrozenFamilyIsReportedUntilItIsDropped(t *testing.T) {
	w := newControlled(t)
	token := string(w.jwt("dev", "worker", "", patience, "kv://**"))
	c, err := fitz.Connect(t.Context(), "fitz://"+address(w.Broker, rawclient.TCP),
		fitz.WithTokenSource(func(context.Context) (string, error) { return token, nil }))
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(c.KV().Put(t.Context(), "kv://a/b/c", "k", nil, nil), c.Close()); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the session stays open", func() bool { return metric(t, w.Broker, "fitz_family_connections") == 0 })
	for _, step := range []struct {
		path string
		want float64
	}{{settings.AdminPathFamilyFreeze, 1}, {settings.AdminPathFamilyDrop, 0}} {
		w.expect(http.StatusOK, rootToken, step.path+"?number=1")
		if got := metric(t, w.Broker, "fitz_family_frozen_with_data", "1"); got != step.want {
			t.Errorf("after %s: %v, want %v", step.path, got, step.want)
		}
	}
}
