package cluster_test

import (
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// S-82
func TestOwnRetentionOutlastsAFailover(t *testing.T) {
	const route = "stream://r/a/limited"
	inCluster(t, func(w *world) {
		limit := &fitz.StreamSetRetentionOptions{MaxAge: new(time.Hour)}
		_, err := w.connect("owner", w.awaitLeader()).Stream().SetRetention(background, route, limit)
		w.must(err)
		w.kill(w.awaitLeader())
		streams := w.connect("writer", w.awaitLeader()).Stream()
		_, err = streams.Append(background, route, nil, fitz.StreamEntry{Body: []byte("b")})
		w.must(err)
		info, err := streams.Info(background, route)
		if w.must(err); info.MaxAge != time.Hour {
			w.Errorf("after a failover the stream is %+v", info)
		}
	})
}
