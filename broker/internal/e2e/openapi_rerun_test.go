package e2e_test

import (
	"cmp"
	"testing"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

// storeHistory cancels a job in a queue with keep_history, and returns the job's ID.
func storeHistory(t *testing.T, b *broker.Broker, route string) uint64 {
	t.Helper()
	queue := connectSDK(t, b).Queue()
	configureErr := queue.Configure(t.Context(), route, &fitz.QueueConfigureOptions{KeepHistory: new(true)})
	id, sendErr := queue.Send(t.Context(), route, []byte("order"), nil)
	if err := cmp.Or(configureErr, sendErr, queue.Cancel(t.Context(), route, id, nil)); err != nil {
		t.Fatal(err)
	}
	return id
}
