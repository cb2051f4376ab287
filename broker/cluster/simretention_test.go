package cluster_test

import (
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

// S-82, S-84
func TestOwnRetentionWaitsForEveryNodeAndOutlastsAFailover(t *testing.T) {
	const route = "stream://r/a/limited"
	simulate(t, 1, func(w *world) {
		w.format = store.FirstFormatWithStreamControl - 1
		w.found("a", "b", "c")
		limit := func() error {
			c := w.connect("owner", w.awaitLeader())
			defer c.Close()
			_, err := c.Stream().SetRetention(background, route, &fitz.StreamSetRetentionOptions{MaxAge: new(time.Hour)})
			return err
		}
		for _, n := range w.running() {
			w.expectCode(limit(), fitz.CodeStreamBusy)
			w.restart(n, func() { n.format = 0 })
		}
		w.awaitEqualData()
		w.must(limit())
		w.kill(w.awaitLeader())
		streams := w.connect("writer", w.awaitLeader()).Stream()
		_, err := streams.Append(background, route, nil, fitz.StreamEntry{Body: []byte("b")})
		w.must(err)
		info, err := streams.Info(background, route)
		if w.must(err); info.MaxAge != time.Hour {
			w.Errorf("after a failover the stream is %+v", info)
		}
	})
}
