package consumer_test

import (
	"testing"

	"github.com/fitzwire/fitz/generated/go/wire"
)

// records that wait in their stream can be removed, so only the consumer's own limits keep them there.
func TestConsumerIgnoresTheLimitOfGroups(t *testing.T) {
	w := inMemory(t, nil)
	w.must(wire.TypeQueueConfigure, &wire.QueueConfigureRequest{Route: jobs, GroupMaxWaiting: 1, HasGroupMaxWaiting: true}, nil)
	w.feed(every, 0)
	w.append(area+"x", numbers(1, 30))
	equal(t, w.info().Unfinished, 30)
	equal(t, w.drain(), numbers(1, 30))
}
