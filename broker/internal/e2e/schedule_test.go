package e2e_test

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func scheduleRoute(i int) string { return fmt.Sprintf("schedule://acme/ops/report/%06d", i) }

// defineEachMinute creates n definitions, and subscribes to them.
func defineEachMinute(tb testing.TB, c *rawclient.Client, n int, payload []byte) {
	var batch wire.ScheduleCreateBatchRequest
	for i := range n {
		batch.Entries = append(batch.Entries, wire.ScheduleEntry{Route: scheduleRoute(i), Cron: "* * * * *", Payload: payload})
		if len(batch.Entries) == min(bounds.ScheduleBatchMax, bounds.ScheduleEntryBytesMax/(len(payload)+100)) || i == n-1 {
			c.Request(0, wire.TypeScheduleCreateBatch, &batch)
			expectSuccess(tb, c, wire.TypeScheduleCreateBatch)
			batch.Entries = nil
		}
	}
	c.Request(0, wire.TypeScheduleSubscribe, &wire.ScheduleSubscribeRequest{Selector: "schedule://**"})
	expectSuccess(tb, c, wire.TypeScheduleSubscribe)
}

// H-08, W-84: a minute of several NOTIFY budgets reaches a subscriber that reads every 20 ms, whole and within its second, beside one
// that never reads.
func TestLargeMinuteReachesASubscriber(t *testing.T) {
	const n, step = 5000, 20 * time.Millisecond
	now := clock.NewManual(time.Date(2030, 1, 1, 0, 0, 59, 0, time.UTC))
	b := startWith(t, "", []broker.Option{broker.WithClock(now)})
	c := connectTCP(t, b)
	defineEachMinute(t, c, n, make([]byte, 4000))
	stopped := connectTCP(t, b)
	stopped.Request(0, wire.TypeScheduleSubscribe, &wire.ScheduleSubscribeRequest{Selector: "schedule://**"})
	expectSuccess(t, stopped, wire.TypeScheduleSubscribe)
	heard := 0
	for range 2*time.Second/step - 1 {
		now.Advance(step)
		if err := b.Settle(t.Context()); err != nil {
			t.Fatal(err)
		}
		c.Request(0, wire.TypeScheduleUnsubscribe, &wire.ScheduleUnsubscribeRequest{Selector: "schedule://none/**"})
		for got := c.Receive(); got.Type == wire.TypeScheduleNotify; got = c.Receive() {
			var m wire.ScheduleNotify
			if err := m.DecodeValue(got.Value); err != nil || m.ConcreteRoute != scheduleRoute(heard) {
				t.Fatalf("%s in place of %d, %v", m.ConcreteRoute, heard, err)
			}
			heard++
		}
	}
	if heard != n {
		t.Errorf("%d of %d", heard, n)
	}
	_ = stopped.Conn.Close() // the clock would not end the wait for it
	_ = c.Conn.Close()

	_, body := get(t, b.Addresses()["admin"], settings.AdminPathSchedules+"?family=1&selector="+scheduleRoute(n-1), "")
	var page adminapi.Schedules
	want := adminapi.Schedule{Route: scheduleRoute(n - 1), Cron: "* * * * *", Mode: "broadcast", TimeZone: "UTC", NextAt: "2030-01-01T00:02:00.000Z", LastAt: "2030-01-01T00:01:00.000Z"}
	if err := json.Unmarshal([]byte(body), &page); err != nil || len(page.Schedules) != 1 || page.Schedules[0] != want {
		t.Errorf("%s, %v", body, err)
	}
}

// BenchmarkScheduleJobs is the time from the start of a minute until 100,000 definitions have their jobs on disk. The
// goal is 5 s.
func BenchmarkScheduleJobs(b *testing.B) {
	const n, window = 100_000, 250
	now := clock.NewManual(time.Date(2030, 1, 1, 0, 0, 59, 0, time.UTC))
	server := startWith(b, b.TempDir(), []broker.Option{broker.WithClock(now)},
		"--limit", "queue_depth_max=10000000", "--limit", "queue_bytes_max=4294967296", "--limit", "queue_index_bytes_max=4294967296")
	c := connectTCP(b, server)
	for first := 0; first < n; first += window {
		var frames []byte
		for i := range window {
			definition := wire.ScheduleDefineRequest{
				Route: scheduleRoute(first + i), Cron: "CRON_TZ=Europe/Berlin * * * * *", Payload: make([]byte, 100),
				Queue: "queue://acme/ops/reports", HasQueue: true,
			}
			frames = append(frames, c.Framed(rawclient.Encode(b, wire.TypeScheduleDefine, &definition))...)
		}
		c.Raw(frames)
		for range window {
			expectSuccess(b, c, wire.TypeScheduleDefine)
		}
	}
	_ = c.Conn.Close()
	step, minutes, cpu := time.Second, 0, processorTime(b)
	before := cpu()
	for b.Loop() {
		now.Advance(step)
		if err := server.Settle(b.Context()); err != nil {
			b.Fatal(err)
		}
		step, minutes = time.Minute, minutes+1
	}
	b.ReportMetric((cpu()-before)/float64(minutes), "cpu-s")
	if jobs := sum(b, server, "fitz_schedule_occurrences_total"); jobs != float64(n*minutes) {
		b.Fatalf("%v jobs in %d minutes", jobs, minutes)
	}
	b.ReportMetric(b.Elapsed().Seconds()/float64(minutes), "s")
}
