// Command sdkbehaviour runs the client scenarios of each release against today's broker, with that release's Go SDK
// and runner. It fails if an expectation differs and corrections.yaml does not list it, or if a listed one holds. It
// runs in the root of the source tree.
//
//	sdkbehaviour [--release V] [--scenario PATTERN] [--brokers DIR]
//
// The folder scenarios/<version> adds scenarios for behaviour that a release had and did not test. They are written in
// that release's format, and must pass with its own broker.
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
	out                        io.Writer
	release, scenario, brokers string
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	c := command{out: os.Stdout}
	flag.StringVar(&c.release, "release", "", "run only the release with this `version`")
	flag.StringVar(&c.scenario, "scenario", "*", "run only the scenarios whose id matches this `pattern`")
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
	list, err := releases.Since(".", firstRelease)
	if err != nil {
		return err
	}
	text, err := os.ReadFile(correctionsFile)
	if err != nil {
		return err
	}
	corrections, err := parseCorrections(text, list)
	if err != nil {
		return fmt.Errorf("%s: %w", correctionsFile, err)
	}
	list = slices.DeleteFunc(list, func(r releases.Release) bool { return c.release != "" && r.Version != c.release })
	if len(list) == 0 {
		return fmt.Errorf("--release: %s lists no release %s from %s on", releases.File, c.release, firstRelease)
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
	ran := 0
	for _, r := range list {
		cases, found, err := c.check(ctx, r, corrections, broker, filepath.Join(work, r.Version))
		if err != nil {
			return fmt.Errorf("%s: %w", r.Version, err)
		}
		ran, findings = ran+cases, append(findings, found...)
	}
	switch {
	case len(findings) > 0:
		return fmt.Errorf("failed:\n\n%s\n\nFix the broker. If a release's expectation was a wrong result, list it in %s",
			strings.Join(findings, "\n\n"), correctionsFile)
	case ran == 0:
		return fmt.Errorf("no client scenario matches %q", c.scenario)
	}
	return nil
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
