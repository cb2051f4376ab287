package overview

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
)

// Health is the findings, the recent traffic and the fullest limits in lines for people.
func Health(o adminapi.Overview, h adminapi.History) []string {
	lines := []string{"health    " + display.Text(o.Health)}
	for _, f := range o.Findings {
		lines = append(lines, fmt.Sprintf("%-9s %s", display.Text(f.Severity), display.Text(f.Message)))
	}
	rows := [][]string{{"TENANT", "LIMIT", "USED", "OF", "SHARE"}}
	for _, l := range o.Limits {
		family, format := "all", number
		if l.Family != 0 {
			family = number(uint64(l.Family))
		}
		if strings.HasSuffix(l.Name, "_bytes_max") || l.Name == "storage_quota" {
			format = display.Size
		}
		rows = append(rows, []string{family, display.Text(l.Name), format(l.Used), format(l.Limit), share(l.Used, l.Limit)})
	}
	return slices.Concat(lines, []string{""}, traffic(h.Samples), display.Table(rows))
}

// traffic shows each domain's average rates, and the latencies of its slowest sample.
func traffic(samples []adminapi.Sample) []string {
	if len(samples) == 0 {
		return nil
	}
	var seconds, fsync float64
	domains := map[string]adminapi.DomainSample{}
	for _, s := range samples {
		seconds += s.Seconds
		fsync = max(fsync, s.FsyncP99Seconds)
		for _, d := range s.Domains {
			sum := domains[d.Domain]
			domains[d.Domain] = adminapi.DomainSample{
				Requests: sum.Requests + d.Requests, Failures: sum.Failures + d.Failures,
				P50Seconds: max(sum.P50Seconds, d.P50Seconds), P99Seconds: max(sum.P99Seconds, d.P99Seconds),
			}
		}
	}
	rate := func(n uint64) string { return fmt.Sprintf("%.1f", float64(n)/seconds) }
	rows := [][]string{{"DOMAIN", "REQUESTS/S", "REJECTED/S", "WORST P50", "WORST P99"}}
	for _, name := range slices.Sorted(maps.Keys(domains)) {
		d := domains[name]
		rows = append(rows, []string{display.Text(name), rate(d.Requests), rate(d.Failures), latency(d.P50Seconds), latency(d.P99Seconds)})
	}
	title := fmt.Sprintf("traffic of the last %s; worst fsync p99 %s", display.Age(seconds), latency(fsync))
	return slices.Concat([]string{title}, display.Table(rows), []string{""})
}

func latency(seconds float64) string {
	return time.Duration(seconds * float64(time.Second)).Round(time.Microsecond).String()
}
