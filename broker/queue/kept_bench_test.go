package queue_test

import (
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// BenchmarkKeepHistory runs jobs of 200 bytes from their send to the expiry of their records: without a record, with
// only a result of that size, with a record, and with a history. A flow has three checkpoints of that size.
func BenchmarkKeepHistory(b *testing.B) {
	const batch, keepMs = 64, 10_000
	policies := []struct {
		name string
		settings
		hasResult bool
	}{
		{"plain", settings{HasKeepFinished: true}, false},
		{"result", settings{HasKeepFinished: true}, true},
		{"record", settings{KeepFinished: keepMs, HasKeepFinished: true}, false},
		{"history", settings{KeepFinished: keepMs, HasKeepFinished: true, KeepHistory: true, HasKeepHistory: true}, false},
	}
	payload := make([]byte, 200)
	entries := make([]entry, batch)
	for i := range entries {
		entries[i].Body = payload
	}
	for _, load := range []struct {
		name  string
		steps []string
	}{{"job", nil}, {"flow", []string{"reserve", "charge", "ship"}}} {
		for _, p := range policies {
			b.Run(load.name+"/"+p.name, func(b *testing.B) {
				w := inMemory(b, func(l *bounds.Limits) { l.QueueRecordsMax = 16 * batch }) // at which results go
				s, outcomes := w.stepper(), make([]settlement, batch)
				s.configure(p.settings)
				var taken wire.QueueTakeReply
				b.ReportAllocs()
				for b.Loop() {
					s.send(entries...)
					equal(b, s.Call(wire.TypeQueueTake, taking(batch, 0), &taken), 0)
					for i, d := range taken.Deliveries {
						for _, name := range load.steps {
							s.set(d.MessageID, name, string(payload))
						}
						outcomes[i] = outcome(d, complete, "")
						if p.hasResult {
							outcomes[i].Result, outcomes[i].HasResult = payload, true
						}
					}
					s.settle(outcomes...)
					w.Advance(time.Second)
				}
				b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*batch), "ns/job")
			})
		}
	}
}
