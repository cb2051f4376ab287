package store

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	dto "github.com/prometheus/client_model/go"

	"github.com/fitzwire/fitz/generated/go/metrics"
)

func TestExportThatWaitsForABackupIsCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Store{copying: make(chan struct{}, 1), metrics: metrics.NewStorage(nil)}
		expectWaiting := func(want float64) {
			t.Helper()
			synctest.Wait()
			var m dto.Metric
			if err := s.metrics.ExportsWaiting.Write(&m); err != nil || m.GetGauge().GetValue() != want {
				t.Fatalf("%v exports wait, want %v: %v", m.GetGauge().GetValue(), want, err)
			}
		}
		if err := s.beginCopy(t.Context(), false); err != nil {
			t.Fatal(err)
		}
		abandoned, abandon := context.WithCancel(t.Context())
		results := make(chan error)
		go func() { results <- s.beginCopy(abandoned, true) }()
		go func() { results <- s.beginCopy(t.Context(), true) }()
		expectWaiting(2)
		abandon()
		if err := <-results; !errors.Is(err, context.Canceled) {
			t.Fatal(err)
		}
		expectWaiting(1)
		<-s.copying
		if err := <-results; err != nil {
			t.Fatal(err)
		}
		expectWaiting(0)
	})
}
