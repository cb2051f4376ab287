package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/version"
)

// facts describe a run.
type facts struct {
	Date     string
	Machine  string
	Busy     float64 // cores that others used just before the run
	Stolen   float64 // part of the time of all cores that the host of a virtual machine took during the run
	Flush    float64 // nanoseconds in which the disk takes a record
	Versions map[string]string
	Release  string // the version with whose broker the rows were compared
	Flags    string
	Trial    bool // shorter or smaller than the default, profiled, on a busy machine, or without a disk
}

// A report is one run, with some results of others. The page is made of it and of notes.md.
type report struct {
	facts
	Rows      []result
	Curves    []*curve
	Listing   *listing
	OpenFiles openFiles `json:",omitzero"`
	Restart   *restart
	Memory    []footprint `json:",omitempty"`
	Reruns    []rerun     `json:",omitempty"`
}

type result struct {
	claim
	Skipped, Failed        string             `json:",omitempty"` // why there are no rounds
	Ours, Theirs, Released rounds             `json:",omitempty"`
	Profiles               map[string][]share `json:",omitempty"`
}

type round struct {
	Figure         float64 // operations a second, or nanoseconds in a timed row
	Operations     int
	Wall           time.Duration
	Server, Client time.Duration // CPU time
	deferred       time.Duration // the server's CPU time from the end of the round until it is idle
}

type rounds []round

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

// time returns the figure of the times of a round.
func (c claim) time(times []float64) float64 {
	if c.Tail {
		return slices.Sorted(slices.Values(times))[len(times)*99/100]
	}
	return median(times)
}

func (rs rounds) each(f func(round) float64) (values []float64) {
	for _, r := range rs {
		values = append(values, f(r))
	}
	return values
}

func (rs rounds) figures() []float64 { return rs.each(func(r round) float64 { return r.Figure }) }

// ServerCPU returns the nanoseconds for an operation.
func (rs rounds) ServerCPU() float64 {
	return median(rs.each(func(r round) float64 { return float64(r.Server) / float64(r.Operations) }))
}

func (rs rounds) ServerBusy() float64 {
	return median(rs.each(func(r round) float64 { return float64(r.Server) / float64(r.Wall) }))
}

func (rs rounds) ClientBusy() float64 {
	return median(rs.each(func(r round) float64 { return float64(r.Client) / float64(r.Wall) }))
}

// ClientBound reports whether a faster client would have got more of the server.
func (rs rounds) ClientBound() bool {
	return rs.ServerBusy() > 0 && rs.ClientBusy() > min(0.9, max(0.5, rs.ServerBusy()))
}

// Figure returns the median of a side, and half of the range of its rounds.
func (r result) Figure(rs rounds) string {
	if len(rs) == 0 {
		return "–"
	}
	all := rs.figures()
	return r.Median(rs) + " ±" + percent((slices.Max(all)-slices.Min(all))/2/median(all))
}

// Median returns the median of a side, with its unit.
func (r result) Median(rs rounds) string {
	if r.Timed {
		return nanoseconds(median(rs.figures()))
	}
	return count(median(rs.figures())) + "/s"
}

// ratios divides rounds that were neighbours in time.
func (r result) ratios() []float64 {
	ratios := r.Ours.figures()
	for i := range ratios {
		ratios[i] /= r.Theirs[i].Figure
	}
	return ratios
}

func (r result) Ratio() string {
	all := r.ratios()
	return fmt.Sprintf("%.2f (%.2f to %.2f)", median(all), slices.Min(all), slices.Max(all))
}

func (r result) MedianRatio() string { return fmt.Sprintf("%.2f", median(r.ratios())) }

// speed turns a ratio into one of which more is better.
func (c claim) speed(ratio float64) float64 {
	if c.Timed {
		return 1 / ratio
	}
	return ratio
}

// rate returns the operations a second of the slowest round.
func (rs rounds) rate() float64 {
	return slices.Min(rs.each(func(r round) float64 { return float64(r.Operations) / r.Wall.Seconds() }))
}

// loadShare is the part of its Load that a round must reach. A round ends with requests that are late.
const loadShare = 0.95

// Shortfall says what the load fell to, if it was too low for the row's time to mean what it says.
func (r result) Shortfall() string {
	if r.Load == 0 || r.Ours.rate() >= loadShare*r.Load {
		return ""
	}
	return fmt.Sprintf(", the load fell to %s/s", count(r.Ours.rate()))
}

type side struct {
	Name   string
	Rounds rounds
}

// Sides returns those that were measured.
func (r result) Sides() []side {
	all := []side{{"Fitz", r.Ours}, {r.Peer, r.Theirs}, {"Fitz " + releaseVersion, r.Released}}
	return slices.DeleteFunc(all, func(s side) bool { return len(s.Rounds) == 0 })
}

func (r result) print() {
	fmt.Printf("%s: %s\n", r.Name, r.Work)
	for _, s := range r.Sides() {
		fmt.Printf("  %-22s %18s", s.Name, r.Figure(s.Rounds))
		if cpu := s.Rounds.ServerCPU(); cpu > 0 {
			fmt.Printf("   server %8s/%s, %5s busy   client %5s busy", nanoseconds(cpu), r.Operation, percent(s.Rounds.ServerBusy()), percent(s.Rounds.ClientBusy()))
		}
		if r.Load > 0 {
			fmt.Printf("   load ≥ %s/s", count(s.Rounds.rate()))
		}
		if s.Rounds.ClientBound() {
			fmt.Print("   client-bound")
		}
		fmt.Println()
	}
	fmt.Printf("  ratio %s%s\n  against %s: %s", r.Ratio(), r.Shortfall(), releaseVersion, r.ReleaseRatio())
	if r.Slower() {
		fmt.Print(", SLOWER")
	}
	fmt.Println()
}

// scaled returns three digits of v, in the first of the units, each a thousand of the one before, in which it is below 1,000.
func scaled(v float64, units ...string) string {
	for math.Abs(v) >= 999.5 && len(units) > 1 {
		v, units = v/1000, units[1:]
	}
	return strings.TrimSpace(fmt.Sprintf("%.3g %s", v, units[0]))
}

func count(v float64) string       { return scaled(v, "", "k", "M", "G") }
func nanoseconds(v float64) string { return scaled(v, "ns", "µs", "ms", "s") }
func percent(v float64) string     { return fmt.Sprintf("%.0f %%", 100*v) }

// flags returns those that repeat the run.
func (o *options) flags() string {
	text := fmt.Sprintf("--round %v --rounds %d --largest %d --gigabytes %g", o.round, o.rounds, o.largest, o.gigabytes)
	if o.rows != "" {
		text = fmt.Sprintf("--rows '%s' %s", o.rows, text)
	}
	return text
}

func newReport(o *options) (*report, error) {
	machine, machineErr := describeMachine()
	busy, busyErr := busyCores()
	flush, flushErr := flushTime()
	noDisk, diskErr := tempInMemory()
	versions, err := versions()
	return &report{facts: facts{
		Date: time.Now().UTC().Format(time.DateOnly), Machine: machine, Busy: busy, Flush: flush, Versions: versions, Flags: o.flags(),
		Release: releaseVersion,
		Trial: o.round < defaultRound || o.rounds < defaultRounds || o.largest < defaultLargest || busy > 0.5 || noDisk ||
			os.Getenv("GOMAXPROCS") != "" || o.profiles != "",
	}}, errors.Join(machineErr, busyErr, flushErr, diskErr, err)
}

func describeMachine() (string, error) {
	cpus, cpuErr := os.ReadFile("/proc/cpuinfo")
	kernel, err := os.ReadFile("/proc/sys/kernel/osrelease")
	release, _, _ := strings.Cut(strings.TrimSpace(string(kernel)), "-")
	text := fmt.Sprintf("%d cores, %s, Linux %s", strings.Count(string(cpus), "processor\t"), runtime.GOARCH, release)
	if model := regexp.MustCompile(`model name\s*: (.*)`).FindSubmatch(cpus); model != nil { // ARM has none
		text = string(model[1]) + ", " + text
	}
	if strings.Contains(string(cpus), " hypervisor") {
		text += ", a virtual machine"
	}
	return text, errors.Join(cpuErr, err)
}

// busyCores watches the machine for a moment. The load average would still show the build of this program.
func busyCores() (float64, error) {
	const moment, tick = 500 * time.Millisecond, 10 * time.Millisecond
	before, beforeErr := readTicks()
	time.Sleep(moment)
	after, err := readTicks()
	return (after.busy - before.busy) / float64(moment/tick), errors.Join(beforeErr, err)
}

// ticks are times of all cores since the start of the machine.
type ticks struct{ busy, stolen, all float64 }

func readTicks() (ticks, error) {
	stat, err := os.ReadFile("/proc/stat")
	if err != nil {
		return ticks{}, err
	}
	var user, nice, system, idle, waiting, hard, soft, stolen float64
	_, err = fmt.Sscanf(string(stat), "cpu %f %f %f %f %f %f %f %f", &user, &nice, &system, &idle, &waiting, &hard, &soft, &stolen)
	busy := user + nice + system
	return ticks{busy, stolen, busy + idle + waiting + hard + soft + stolen}, err
}

var peerModules = map[string]string{
	"github.com/nats-io/nats-server/v2": "NATS server",
	"github.com/nats-io/nats.go":        "nats.go",
	"github.com/redis/go-redis/v9":      "go-redis",
	"go.etcd.io/etcd/server/v3":         "etcd",
}

func versions() (map[string]string, error) {
	ours := version.Of("peers", wire.SpecVersion, wire.SpecFingerprint)
	all := map[string]string{"Fitz": ours.Version + ", commit " + ours.Commit, "Go": ours.Go}
	build, ok := debug.ReadBuildInfo()
	if !ok {
		return nil, errors.New("the program has no build information")
	}
	for _, module := range build.Deps {
		if name, ok := peerModules[module.Path]; ok {
			all[name] = module.Version
		}
	}
	redis, err := installedRedis()
	all["Redis"] = string(redis)
	return all, err
}

// Names below the folder of --out.
const (
	pageFile    = "performance.md"
	assetFolder = "performance"
	reportFile  = assetFolder + "/report.md"
	runFile     = assetFolder + "/run.json"
)

func (rep *report) save(dir string) error {
	text, err := json.MarshalIndent(rep, "", " ")
	if err := errors.Join(err, os.MkdirAll(filepath.Join(dir, assetFolder), 0o755)); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, runFile), append(text, '\n'), 0o644)
}
