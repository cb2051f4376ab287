package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"text/tabwriter"
)

// A namedBuild is one fitzd of --builds.
type namedBuild struct{ name, program string }

// addBuilds parses a value of --builds.
func (o *options) addBuilds(list string) error {
	for item := range strings.SplitSeq(list, ",") {
		name, file, _ := strings.Cut(item, "=")
		if name == "" || file == "" {
			return fmt.Errorf("%q is not NAME=PROGRAM", item)
		}
		if slices.ContainsFunc(o.builds, func(other namedBuild) bool { return other.name == name }) {
			return fmt.Errorf("two builds are named %q", name)
		}
		program, err := programPath(file)
		if err != nil {
			return err
		}
		o.builds = append(o.builds, namedBuild{name, program})
	}
	return nil
}

// runBuilds prints a comparison of the builds for each chosen row.
func runBuilds(ctx context.Context, o *options, chosen map[string]bool) error {
	redis, err := installedRedis()
	if err != nil {
		return err
	}
	fmt.Printf("Redis: %s\n\n", redis)
	return eachRow(ctx, o, chosen, func(b *bench, r row) error {
		peer, builds, err := b.compareBuilds(r)
		if err != nil {
			return err
		}
		return printBuilds(os.Stdout, r.claim, peer, builds)
	})
}

// compareBuilds measures a row's peer and every build in alternating rounds.
func (b *bench) compareBuilds(r row) (peer *contender, builds []*contender, err error) {
	if r.NoRelease == noBroker {
		return nil, nil, errNoBroker
	}
	b.fitzd, b.broker = b.builds[0].program, b.builds[0].program // for a peer that is Fitz itself
	peer = &contender{name: r.Peer, setup: r.peer}
	for _, build := range b.builds {
		builds = append(builds, &contender{name: build.name, setup: withBroker(build.program, r.ours)})
	}
	return peer, builds, b.alternate(append([]*contender{peer}, builds...), builds[0], r.claim)
}

// printBuilds writes one line for each side, with its ratios to the peer and to the first build.
func printBuilds(out io.Writer, c claim, peer *contender, builds []*contender) error {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintf(table, "%s\tfigure\tover the peer\tover %s\tserver CPU/%s\tserver busy\tclient busy\n",
		c.Name, builds[0].name, c.Operation)
	for _, s := range append([]*contender{peer}, builds...) {
		overPeer := result{claim: c, Ours: c.figured(s.rounds), Theirs: c.figured(peer.rounds)}
		overFirst := result{claim: c, Ours: overPeer.Ours, Theirs: c.figured(builds[0].rounds)}
		cpu := s.rounds.each(func(r round) float64 { return float64(r.Server+r.deferred) / float64(r.Operations) })
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s (%s to %s)\t%s\t%s\n",
			s.name, overPeer.Figure(overPeer.Ours), overPeer.Ratio(), overFirst.Ratio(),
			nanoseconds(median(cpu)), nanoseconds(slices.Min(cpu)), nanoseconds(slices.Max(cpu)),
			percent(s.rounds.ServerBusy()), percent(s.rounds.ClientBusy()))
	}
	return table.Flush()
}
