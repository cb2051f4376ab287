// Command sdkbehaviour checks that what worked with the last release works with today's tree. It runs in the root of
// the source tree, and has these parts:
//
//	limits     no default limit is lower than in the release
//	capacity   the defaults hold as many jobs of each kind as those of the release
//	programs   the release's programs in Python and TypeScript print the same with today's SDKs and broker
//	scenarios  the release's client scenarios pass against today's broker, with that release's Go SDK and runner
//
//	sdkbehaviour [--only PART,PART] [--scenario PATTERN] [--brokers DIR]
//
// A difference passes only if spec/released/breaks.yaml lists it with its upgrade step.
//
// The folder programs adds cases for behaviour that the release had and that none of its examples shows.
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/fitzwire/fitz/conformance/engine"
	"github.com/fitzwire/fitz/conformance/kit"
	"github.com/fitzwire/fitz/internal/dev/releases"
)

const (
	ownFolder = "internal/dev/cmd/sdkbehaviour"
	// workFolder keeps today's brokers, and the scenarios and reports of the last run.
	workFolder = ".task/behaviour"
)

type command struct {
	out                     io.Writer
	only, scenario, brokers string

	release releases.Release // the last
	breaks  *releases.Breaks
}

// parts are the values of --only, in the order in which they run.
var parts = []string{"limits", "capacity", "programs", "scenarios"}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	c := command{out: os.Stdout}
	flag.StringVar(&c.only, "only", "", "run only these `parts`, of "+strings.Join(parts, ",")+" (default: all, or scenarios with --scenario)")
	flag.StringVar(&c.scenario, "scenario", "*", "run only the scenarios or programs whose name matches this `pattern`")
	flag.StringVar(&c.brokers, "brokers", "", "`folder` with the fitzd and fitzd-test to test (default: build them)")
	flag.Parse()
	if flag.NArg() > 0 {
		flag.Usage()
		os.Exit(2)
	}
	if err := c.run(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "sdkbehaviour:", err)
		os.Exit(1)
	}
}

func (c *command) run(ctx context.Context) error {
	if _, err := path.Match(c.scenario, ""); err != nil {
		return fmt.Errorf("--scenario: %w", err)
	}
	selected, err := c.selectedParts()
	if err != nil {
		return err
	}
	if c.release, err = releases.Last("."); err != nil {
		return err
	}
	if c.breaks, err = releases.ReadBreaks(".", c.release); err != nil {
		return err
	}
	work, err := filepath.Abs(workFolder)
	if err != nil {
		return err
	}
	broker, err := c.broker(ctx, work)
	if err != nil {
		return err
	}
	var findings []string
	for _, part := range selected {
		var found []string
		switch part {
		case "limits":
			found, err = c.checkLimits()
		case "capacity":
			found, err = c.checkCapacities(ctx, broker.Real[0])
		case "programs":
			found, err = c.checkPrograms(ctx, broker.Real[0], work)
		case "scenarios":
			found, err = c.checkScenarios(ctx, broker, filepath.Join(work, "scenarios"))
		}
		findings = append(findings, found...)
		if err != nil { // the other parts may still show something
			findings = append(findings, part+": "+err.Error())
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
	if len(findings) > 0 {
		return fmt.Errorf("differs from %s:\n\n%s\n\nRestore the behaviour. If users gain from the break, see %s",
			c.release.Version, strings.Join(findings, "\n\n"), releases.BreaksFile)
	}
	return nil
}

// selectedParts returns the parts that the flags select.
func (c *command) selectedParts() ([]string, error) {
	switch {
	case c.only == "" && c.scenario == "*":
		return parts, nil
	case c.only == "":
		return []string{"scenarios"}, nil
	}
	selected := strings.Split(c.only, ",")
	for _, part := range selected {
		if !slices.Contains(parts, part) {
			return nil, fmt.Errorf("--only: %q is none of %s", part, strings.Join(parts, ", "))
		}
	}
	return selected, nil
}

// matches reports whether --scenario selects a scenario or a program.
func (c *command) matches(name string) bool {
	matches, _ := path.Match(c.scenario, name) // run has checked the pattern
	return matches
}

// unusedBreaks returns a finding for each needless entry of a check, unless --scenario has left cases out.
func (c *command) unusedBreaks(check string) []string {
	if c.scenario != "*" {
		return nil
	}
	return c.breaks.Unused(check)
}

// broker returns the programs under test.
func (c *command) broker(ctx context.Context, work string) (engine.BrokerSource, error) {
	if c.brokers == "" {
		return (&kit.Tree{Root: "."}).OwnBroker(ctx, work)
	}
	folder, err := filepath.Abs(c.brokers)
	_, broker := kit.Built(folder)
	return broker, err
}
