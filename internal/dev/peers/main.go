// Command peers measures the broker beside Redis, NATS and etcd, and writes a page of the results. It runs on Linux with two
// cores or more. README.md describes the flags and how to add a row.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"
)

// curvesName selects the cost curves as if they were a row.
const curvesName = "curves"

type options struct {
	rows      string
	round     time.Duration
	rounds    int
	largest   int
	gigabytes float64
	cores     string
	profiles  string
	fitzd     string
	release   string
	builds    []namedBuild
	train     string
	out       string
	render    bool
	merge     bool

	allowSlower bool
}

const (
	defaultRound     = 400 * time.Millisecond
	defaultRounds    = 8
	defaultLargest   = 1_000_000
	defaultGigabytes = 0.1
	smallest         = 1_000
)

func main() {
	var err error
	if len(os.Args) == 4 && os.Args[1] == serveCommand {
		err = serve(os.Args[2], os.Args[3])
	} else {
		err = run(parseFlags())
	}
	if err != nil {
		exit(err)
	}
}

func exit(err error) {
	fmt.Fprintln(os.Stderr, "peers:", err)
	os.Exit(1)
}

func parseFlags() *options {
	o := new(options)
	flag.StringVar(&o.rows, "rows", "", "names or patterns with commas between them (default all but "+deepFailoverName+", memory-* and restart), of: "+
		strings.Join(rowNames(), " "))
	flag.DurationVar(&o.round, "round", defaultRound, "time of one round")
	flag.IntVar(&o.rounds, "rounds", defaultRounds, "rounds of each side, an even number; rows with long rounds run half as many")
	flag.IntVar(&o.largest, "largest", defaultLargest, "largest number of leases, registrations, messages and records; some curves go to ten times that")
	flag.Float64Var(&o.gigabytes, "gigabytes", defaultGigabytes, fmt.Sprint("data for the restart, and the payload of the memory- rows; the page has ", restartGigabytes))
	flag.StringVar(&o.cores, "cores", "", "`server,client`: the two cores (default the last and the first)")
	flag.StringVar(&o.profiles, "profiles", "", "embed the broker, and write a CPU profile of it for every row into this `folder`")
	flag.StringVar(&o.fitzd, "fitzd", "", "measure this `program` (default: build it from the source tree, as a release does)")
	flag.StringVar(&o.release, "release", "", "the last release's fitzd `program`, or "+noRelease+" (default: build it from commit "+releaseCommit+")")
	flag.Func("builds", "`name=program,...`: compare these fitzd builds and the peer in --rows, and write no page", o.addBuilds)
	flag.StringVar(&o.train, "train", "", "measure nothing; profile the broker in --rows, and write this `file` for go build -pgo")
	flag.StringVar(&o.out, "out", "bin/peers", "write performance.md and performance/ into this `folder`")
	flag.BoolVar(&o.render, "render", false, "measure nothing; write the page again from the run in --out")
	flag.BoolVar(&o.merge, "merge", false, "add the measured rows to the run in --out, or replace them there, and keep its other results")
	flag.BoolVar(&o.allowSlower, "allow-slower", false, "neither repeat nor fail a row that is slower than at the last release, as in a brief run")
	flag.Parse()
	return o
}

func rowNames() (names []string) {
	for _, r := range allRows() {
		names = append(names, r.Name)
	}
	return append(append(names, memoryNames()...), restartName, curvesName)
}

// separate reports whether a measurement needs gigabytes of data, and so a run of its own.
func separate(name string) bool {
	return name == deepFailoverName || name == restartName || strings.HasPrefix(name, memoryPrefix)
}

// choose returns the names that the patterns match. Each pattern must match one. No pattern means the default run.
func choose(patterns string, names []string) (map[string]bool, error) {
	chosen := map[string]bool{}
	if patterns == "" {
		for _, name := range names {
			chosen[name] = !separate(name)
		}
		return chosen, nil
	}
	for pattern := range strings.SplitSeq(patterns, ",") {
		found := false
		for _, name := range names {
			if ok, err := path.Match(pattern, name); err == nil && ok {
				chosen[name], found = true, true
			}
		}
		if !found {
			return nil, fmt.Errorf("no row is %q; there are: %s", pattern, strings.Join(names, " "))
		}
	}
	return chosen, nil
}

func (o *options) check() error {
	switch {
	case flag.NArg() > 0:
		return fmt.Errorf("unexpected argument %q", flag.Arg(0))
	case o.round <= 0:
		return errors.New("--round must be above zero")
	case o.gigabytes <= 0:
		return errors.New("--gigabytes must be above zero")
	case o.rounds < 2 || o.rounds%2 != 0:
		return errors.New("--rounds must be 2, 4, 6 and so on, so that each side goes first equally often")
	case !slices.Contains(sizes(defaultLargest), o.largest):
		return fmt.Errorf("--largest must be one of %v", sizes(defaultLargest))
	case o.writesPage():
		return nil
	case o.rows == "":
		return errors.New("--builds and --train need --rows")
	case o.builds != nil && o.train != "", o.render, o.merge, o.fitzd != "", o.release != "", o.profiles != "":
		return errors.New("--builds and --train exclude each other, --render, --merge, --fitzd, --release and --profiles")
	}
	return nil
}

func (o *options) writesPage() bool { return o.builds == nil && o.train == "" }

func sizes(largest int) (all []int) {
	for n := smallest; n <= largest; n *= 10 {
		all = append(all, n)
	}
	return all
}

func run(o *options) error {
	chosen, err := choose(o.rows, rowNames())
	if err := errors.Join(err, o.check()); err != nil {
		return err
	}
	if o.render {
		return render(o.out)
	}
	if !o.writesPage() {
		return runWithoutPage(o, chosen)
	}
	out, err := newPublisher(o)
	if err != nil {
		return err
	}
	if err := o.buildBrokers(); err != nil {
		return err
	}
	if o.cores, err = pin(o.cores, "--fitzd", o.fitzd, "--release", o.release); err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	rep, err := newReport(o)
	if err != nil {
		return err
	}
	before, err := readTicks()
	if err != nil {
		return err
	}
	failures := runParts(ctx, rep.parts(o, chosen), func() error {
		after, err := readTicks()
		rep.Stolen = (after.stolen - before.stolen) / max(after.all-before.all, 1)
		return errors.Join(err, out.combine(rep).save(o.out))
	})
	return errors.Join(failures, render(o.out))
}

func runWithoutPage(o *options, chosen map[string]bool) (err error) {
	if o.cores, err = pin(o.cores); err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if o.train != "" {
		return runTraining(ctx, o, chosen)
	}
	return runBuilds(ctx, o, chosen)
}
