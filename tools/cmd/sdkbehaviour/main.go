// Command sdkbehaviour checks that what worked with a release works with today's tree. It runs in the root of the
// source tree, and has these parts:
//
//	limits     no default limit is lower than in a release
//	capacity   the defaults hold as many jobs of each kind as those of each release
//	programs   a release's programs in Python and TypeScript print the same with today's SDKs and broker
//	scenarios  a release's client scenarios pass against today's broker, with that release's Go SDK and runner
//
//	sdkbehaviour [--only PART,PART] [--release V] [--scenario PATTERN] [--brokers DIR]
//
// A scenario fails if an expectation differs and corrections.yaml does not list it, or if a listed one holds.
//
// The folders scenarios/<version> and programs/<version> add cases for behaviour that a release had and did not test.
// They are written for that release, and must pass with its own broker.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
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
	ownFolder = "tools/cmd/sdkbehaviour"
	// workFolder keeps today's brokers, and the scenarios and reports of each release's last run.
	workFolder = ".task/behaviour"
	// firstRelease is the oldest release whose scenarios run.
	firstRelease = "0.2.0"
)

type command struct {
	out                              io.Writer
	only, release, scenario, brokers string
}

// parts are the values of --only, in the order in which they run.
var parts = []string{"limits", "capacity", "programs", "scenarios"}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	c := command{out: os.Stdout}
	flag.StringVar(&c.only, "only", "", "run only these `parts`, of "+strings.Join(parts, ",")+" (default: all, or scenarios with --scenario)")
	flag.StringVar(&c.release, "release", "", "run only the release with this `version`")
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
	all, err := releases.Read(".")
	if err != nil {
		return err
	}
	chosen := slices.DeleteFunc(slices.Clone(all), func(r releases.Release) bool { return c.release != "" && r.Version != c.release })
	if len(chosen) == 0 {
		return fmt.Errorf("--release: %s lists no release %s", releases.File, c.release)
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
			found, err = c.checkLimits(chosen)
		case "capacity":
			found, err = c.checkCapacities(ctx, all, chosen, broker.Real[0])
		case "programs":
			found, err = c.checkPrograms(ctx, chosen, all[len(all)-1], broker.Real[0], work)
		case "scenarios":
			found, err = c.checkScenarios(ctx, chosen, broker, work)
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
		return fmt.Errorf("failed:\n\n%s", strings.Join(findings, "\n\n"))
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

// checkScenarios runs the client scenarios of the chosen releases, from firstRelease on.
func (c *command) checkScenarios(
	ctx context.Context, chosen []releases.Release, broker engine.BrokerSource, work string,
) (findings []string, _ error) {
	list, err := releases.Since(".", firstRelease)
	if err != nil {
		return nil, err
	}
	text, err := os.ReadFile(correctionsFile)
	if err != nil {
		return nil, err
	}
	corrections, err := parseCorrections(text, list)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", correctionsFile, err)
	}
	ran := 0
	for _, r := range slices.DeleteFunc(list, func(r releases.Release) bool { return !slices.Contains(chosen, r) }) {
		cases, found, err := c.check(ctx, r, corrections, broker, filepath.Join(work, r.Version))
		if err != nil {
			return findings, fmt.Errorf("%s: %w", r.Version, err)
		}
		ran, findings = ran+cases, append(findings, found...)
	}
	switch {
	case len(findings) > 0:
		return append(findings, "Fix the broker. If a release's expectation was a wrong result, list it in "+correctionsFile), nil
	case ran == 0:
		return nil, fmt.Errorf("no client scenario from %s on matches %q", firstRelease, c.scenario)
	}
	return nil, nil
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

// check runs one release's scenarios in the folder work. It returns the number of cases, and the findings.
func (c *command) check(
	ctx context.Context, r releases.Release, all []*correction, broker engine.BrokerSource, work string,
) (ran int, findings []string, err error) {
	built, err := buildSuite(ctx, r, c.out)
	if err != nil {
		return 0, nil, err
	}
	files := scenarioFiles{}
	if err := files.read(os.DirFS(filepath.Join(built, scenariosFolder)), "."); err != nil {
		return 0, nil, err
	}
	added := path.Join(ownFolder, "scenarios", r.Version)
	if err := files.read(os.DirFS(added), "compat"); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return 0, nil, err
	}
	controls, err := files.correct(all, r.Version)
	if err != nil {
		return 0, nil, fmt.Errorf("%s: %w", correctionsFile, err)
	}
	s := suite{built: built, root: work, broker: broker, log: c.out}
	if err := s.prepare(files); err != nil {
		return 0, nil, err
	}
	cases, err := s.run(ctx, func(id string) bool {
		if control, ok := controls[id]; ok {
			id = control.Scenario
		}
		matches, _ := path.Match(c.scenario, id) // run has checked the pattern
		return matches
	})
	if err != nil {
		return 0, nil, err
	}
	corrected := 0
	for _, one := range cases {
		control, isControl := controls[one.ID]
		if isControl {
			corrected++
		}
		if finding := verdict(one, control); finding != "" {
			findings = append(findings, r.Version+": "+finding)
		}
	}
	fmt.Fprintf(c.out, "behaviour: %s: %d client scenarios, %d listed corrections, %d findings; reports in %s\n",
		r.Version, len(cases)-corrected, corrected, len(findings), path.Join(workFolder, r.Version))
	return len(cases), findings, nil
}
