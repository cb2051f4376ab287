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
	goroutines  = "go_goroutines"
	descriptors = "process_open_fds"
	sessions    = "fitz_sessions"
	held        = "fitz_lease_held"
	changed     = "changes"
	struck      = "faults"
)

// holdings are zero in a broker without clients.
var holdings = []string{
	sessions, "fitz_connections", "fitz_sessions_preauth", "fitz_sessions_paused", "fitz_sessions_retained",
	"fitz_outbound_queue_bytes", "fitz_receive_buffer_bytes",
	held, "fitz_lease_waiters", "fitz_lease_subscriptions", "fitz_lease_list_snapshots", "fitz_lease_charged_bytes",
	"fitz_lease_fanout_jobs", "fitz_lease_mailbox_commands", "fitz_lease_mailbox_bytes",
}

type sample struct {
	at time.Duration
	reading
}

const (
	heapGrowthMax      = 10  // percent
	goroutineGrowthMax = 2   // percent
	loadMin            = 0.9 // of the plan: a broker that was spared proves nothing
	samplesMin         = 30
	scrapeGoroutines   = 3 // come and go with a request for the metrics
)

// judge prints its findings, and returns those that fail. The first third of a run is left out: tables and buffers grow in it.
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
	level("heap", growth(samples, heap), heapGrowthMax)
	level("goroutines", growth(samples, goroutines), goroutineGrowthMax)
	enough("sessions", typical(samples, sessions), loadMin*float64(p.sessions))
	enough("leases", typical(samples, held), loadMin*float64(p.leases))
	enough("changes a second", (last.reading[changed]-first.reading[changed])/(last.at-first.at).Seconds(), loadMin*float64(p.changes))
	enough("hit by faults", last.reading[struck]-first.reading[struck], 1)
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
	return 100 * median(slopes) * float64(samples[len(samples)-1].at-samples[0].at) / typical(samples, name)
}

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

// leftovers compares a broker after its last client with the same one before its first.
func leftovers(before, after reading) (err error) {
	most := reading{goroutines: before[goroutines] + scrapeGoroutines, descriptors: before[descriptors]}
	for _, name := range append([]string{goroutines, descriptors}, holdings...) {
		if after[name] > most[name] || after[name] < 0 {
			err = errors.Join(err, fmt.Errorf("%s is %.0f after the last disconnect, and was %.0f at the start", name, after[name], before[name]))
		}
	}
	return err
}
