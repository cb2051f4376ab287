package main

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"text/tabwriter"

	"gopkg.in/yaml.v3"

	"github.com/fitzwire/fitz/conformance/brokerproc"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/dev/releases"
)

const (
	// scale divides each broker's defaults of scaledLimits, so that it is full after thousands of jobs.
	scale = 1024
	// jobsMax ends a measurement that no scaled limit ends.
	jobsMax = 200_000
)

// scaledLimits are the limits that a backlog uses up.
var scaledLimits = []string{
	"queue_depth_max", "queue_bytes_max", "queue_index_bytes_max", "queue_keys_max", "queue_long_keys_max",
}

// capacity is the number of jobs that fit into an empty broker.
type capacity struct{ queue, family int }

// capacities are those of one broker, by the name of the kind of job.
type capacities struct {
	version string
	of      map[string]capacity
}

// checkCapacities measures how many jobs of each kind the defaults hold, in the release's broker and in today's.
func (c *command) checkCapacities(ctx context.Context, fitzd string) ([]string, error) {
	today, err := measure(ctx, "today", fitzd, jobKinds)
	if err != nil {
		return nil, err
	}
	program, err := releases.Broker(".", c.release)
	if err != nil {
		return nil, err
	}
	kinds := slices.DeleteFunc(slices.Clone(jobKinds), func(k jobKind) bool { return k.newSince == c.release.Version })
	released, err := measure(ctx, c.release.Version, program, kinds)
	if err != nil {
		return nil, err
	}
	findings := append(shrunk(released, today, c.breaks), c.breaks.Unused("capacity")...)
	fmt.Fprintf(c.out, "behaviour: jobs in one queue/family, at 1/%d of the default limits: %d findings\n", scale, len(findings))
	return findings, c.printCapacities([]capacities{released, today})
}

// shrunk returns a finding for each kind of job of which fewer fit than in the release.
func shrunk(released, today capacities, breaks *releases.Breaks) (findings []string) {
	for _, kind := range jobKinds {
		before, after := released.of[kind.name], today.of[kind.name]
		if (after.queue < before.queue || after.family < before.family) && !breaks.Excuse("capacity", kind.name) {
			findings = append(findings, fmt.Sprintf(
				"%s: of the kind %q, a queue held %d jobs and a family %d; today's defaults hold %d and %d (all at 1/%d)",
				released.version, kind.name, before.queue, before.family, after.queue, after.family, scale))
		}
	}
	return findings
}

func (c *command) printCapacities(all []capacities) error {
	table := tabwriter.NewWriter(c.out, 0, 0, 2, ' ', 0)
	row := func(head string, cell func(capacities) string) {
		cells := []string{"", head}
		for _, one := range all {
			cells = append(cells, cell(one))
		}
		fmt.Fprintln(table, strings.Join(cells, "\t"))
	}
	row("kind", func(one capacities) string { return one.version })
	for _, kind := range jobKinds {
		row(kind.name, func(one capacities) string {
			if held, ok := one.of[kind.name]; ok {
				return fmt.Sprintf("%d/%d", held.queue, held.family)
			}
			return "-"
		})
	}
	return table.Flush()
}

// measure fills a new broker with each kind of job.
func measure(ctx context.Context, version, fitzd string, kinds []jobKind) (capacities, error) {
	result := capacities{version, map[string]capacity{}}
	flags, err := scaledFlags(ctx, fitzd)
	if err != nil {
		return result, err
	}
	for _, kind := range kinds {
		result.of[kind.name], err = measureKind(ctx, fitzd, flags, kind)
		if err != nil {
			return result, fmt.Errorf("%s: filling the broker with the kind %q: %w", version, kind.name, err)
		}
	}
	return result, nil
}

// scaledFlags returns the flags that divide a broker's own defaults by scale.
func scaledFlags(ctx context.Context, fitzd string) (flags []string, _ error) {
	cmd := exec.CommandContext(ctx, fitzd, "--print-config")
	cmd.Env = append(environment(), "GOMEMLIMIT=512MiB") // on a larger machine, the defaults would grow
	text, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%v: %w", cmd, err)
	}
	var config struct{ Limits map[string]int64 }
	if err := yaml.Unmarshal(text, &config); err != nil {
		return nil, fmt.Errorf("%v: %w", cmd, err)
	}
	for _, name := range scaledLimits {
		if value, exists := config.Limits[name]; exists {
			flags = append(flags, "--limit", fmt.Sprintf("%s=%d", name, value/scale))
		}
	}
	return flags, nil
}

// measureKind fills one queue after another, until a new queue takes no job.
func measureKind(ctx context.Context, fitzd string, flags []string, kind jobKind) (held capacity, _ error) {
	broker, url, err := startBroker(ctx, brokerproc.Options{Command: []string{fitzd}, Args: flags, Memory: true})
	if err != nil {
		return held, err
	}
	defer broker.Close()
	client, err := fitz.Connect(ctx, url)
	if err != nil {
		return held, err
	}
	defer client.Close()
	for number := 0; ; number++ {
		before := held.family
		to := target{client.Queue(), fmt.Sprintf("queue://acme/jobs/%03d", number)}
		for size := kind.batch; size > 0; {
			switch err := kind.store(ctx, to, held.family, size); {
			case fitz.CodeOf(err) == fitz.CodeQueueFull:
				size /= 2
			case err != nil:
				return held, err
			case held.family > jobsMax:
				return held, fmt.Errorf("%d jobs fit; a limit is missing from scaledLimits", held.family)
			default:
				held.family += size
			}
		}
		if number == 0 {
			held.queue = held.family
		}
		if held.family == 0 {
			return held, fmt.Errorf("no job fits:\n%s", broker.Output())
		}
		if held.family == before {
			return held, nil
		}
	}
}

// startBroker starts an empty broker, and returns it with its URL.
func startBroker(ctx context.Context, options brokerproc.Options) (*brokerproc.Broker, string, error) {
	options.StartTimeout = programTimeout
	broker, err := brokerproc.Start(ctx, options)
	if err != nil {
		return nil, "", err
	}
	return broker, "fitz://" + broker.Address(brokerproc.TCP), nil
}
