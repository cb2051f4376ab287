//go:build unix

package main

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"time"
)

// A reading has metrics of the broker and counts of the load by their names.
type reading map[string]float64

const (
	// heap is the goal of the collector: about twice what was live at the last collection, without the sawtooth of what is allocated.
	heap        = "go_memstats_next_gc_bytes"
	resident    = "process_resident_memory_bytes" // has what the engine of the store keeps beside the heap
	goroutines  = "go_goroutines"
	descriptors = "process_open_fds"
	sessions    = "fitz_sessions"
	held        = "fitz_lease_held"
	connections = "fitz_connections"
	queued      = "fitz_queue_messages"
	storeFiles  = "fitz_storage_files"
	stored      = "data directory"
	published   = "notices"
	echoes      = "notices that reach their publisher"
	occurrences = "occurrences"
	changed     = "changes"
	struck      = "faults"
)

// holdings are zero in a broker without clients, messages and schedules.
var holdings = []string{
	sessions, connections, "fitz_sessions_preauth", "fitz_sessions_paused", "fitz_sessions_retained", "fitz_family_connections",
	"fitz_outbound_queue_bytes", "fitz_receive_buffer_bytes",
	held, "fitz_lease_waiters", "fitz_lease_subscriptions", "fitz_lease_list_snapshots", "fitz_lease_charged_bytes",
	"fitz_lease_fanout_jobs", "fitz_lease_mailbox_commands", "fitz_lease_mailbox_bytes",
	"fitz_notice_subscriptions", "fitz_notice_charged_bytes", "fitz_notice_fanout_jobs", "fitz_notice_mailbox_commands", "fitz_notice_mailbox_bytes",
	"fitz_rpc_workers", "fitz_rpc_free_credit", "fitz_rpc_waiting_calls", "fitz_rpc_running_calls",
	"fitz_storage_pending_bytes", "fitz_storage_oldest_snapshot_seconds",
	"fitz_kv_subscriptions", "fitz_kv_transactions", "fitz_kv_transaction_bytes",
	"fitz_queue_subscriptions", queued, "fitz_queue_parked",
	"fitz_stream_subscriptions", "fitz_stream_append_sessions", "fitz_stream_waiting_readers", "fitz_stream_retention_backlog",
	"fitz_schedule_subscriptions", "fitz_schedule_definitions",
}

type sample struct {
	at time.Duration
	reading
}

const (
	heapGrowthMax      = 10  // percent
	residentGrowthMax  = 20  // percent
	storedGrowthMax    = 25  // percent
	goroutineGrowthMax = 2   // percent
	loadMin            = 0.9 // of the plan: a broker that was spared proves nothing
	actsMin            = 0.8 // of the plan: only successes count, and faults take some
	samplesMin         = 30
	scrapeGoroutines   = 3 // come and go with a request for the metrics
)

// judge prints its findings, and returns those that fail. The first third of a lifetime is left out: tables and buffers grow in it.
func judge(w io.Writer, p plan, samples []sample) (err error) {
	if len(samples) < samplesMin {
		return fmt.Errorf("%d samples are too few for a slope", len(samples))
	}
	samples = samples[len(samples)/3:]
	check := func(ok bool, format string, args ...any) {
		fmt.Fprintf(w, format+"\n", args...)
		if !ok {
			err = errors.Join(err, fmt.Errorf(format, args...))
		}
	}
	level := func(what string, got, most float64) {
		check(got <= most, "%s: %+.1f %%, at most %+.0f %%", what, got, most)
	}
	enough := func(what string, got, least float64) {
		check(got >= least, "%s: %.0f, at least %.0f", what, got, least)
	}
	first, last := samples[0], samples[len(samples)-1]
	span := last.at - first.at
	count := func(name string) float64 { return last.reading[name] - first.reading[name] }
	level("heap", growth(samples, heap), heapGrowthMax)
	level("resident memory", growth(samples, resident), residentGrowthMax)
	level(stored, growth(samples, stored), storedGrowthMax)
	level("goroutines", growth(samples, goroutines), goroutineGrowthMax)
	enough("sessions", typical(samples, sessions), loadMin*float64(p.sessions))
	enough("leases", typical(samples, held), loadMin*float64(p.leases))
	enough("changes a second", count(changed)/span.Seconds(), loadMin*float64(p.changes))
	for _, a := range acts {
		enough(a.name+" a second", count(a.name)/span.Seconds(), actsMin*float64(p.changes/2)/float64(len(acts)))
	}
	enough(echoes, count(echoes), loadMin*count(published))
	minutes := max(span-aftermath, 0) / time.Minute // that have surely begun and been served
	enough(occurrences, count(occurrences), actsMin*float64(p.sessions)*float64(minutes))
	enough("hit by faults", count(struck), 1)
	return err
}

// growth returns by how many percent a metric rises over the samples. Its slope is the median of those between any two of them
// (Theil-Sen), which the peak of a fault does not move.
func growth(samples []sample, name string) float64 {
	var slopes []float64
	for i, a := range samples {
		for _, b := range samples[i+1:] {
			slopes = append(slopes, (b.reading[name]-a.reading[name])/float64(b.at-a.at))
		}
	}
	return 100 * median(slopes) * float64(samples[len(samples)-1].at-samples[0].at) / (typical(samples, name) + flooded[name])
}

// flooded is about what a flood adds to a metric for a while. It counts as part of the metric's size, because under a small load it is as
// large as all the rest, and the few floods of a short run would decide the trend. The heap's goal is twice the 8 MiB of open
// transactions. Deleted data of up to 4 MiB may stay on disk until later writes (ST-14).
var flooded = reading{heap: 16 << 20, stored: 4 << 20}

func typical(samples []sample, name string) float64 {
	var values []float64
	for _, s := range samples {
		values = append(values, s.reading[name])
	}
	return median(values)
}

func median(values []float64) float64 {
	slices.Sort(values)
	return values[len(values)/2]
}

// leftovers compares a broker after its last client with the same one before its first. The store may keep its files open.
func leftovers(before, after reading) (err error) {
	most := reading{goroutines: before[goroutines] + scrapeGoroutines, descriptors: before[descriptors] + after[storeFiles]}
	for _, name := range append([]string{goroutines, descriptors}, holdings...) {
		if after[name] > most[name] || after[name] < 0 {
			err = errors.Join(err, fmt.Errorf("%s is %.0f after the last disconnect, and was %.0f at the start", name, after[name], before[name]))
		}
	}
	return err
}
