package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"os"
	"os/exec"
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

// A report is one run. The page is made of it and of notes.md.
type report struct {
	Date     string
	Machine  string
	Busy     float64 // cores that others used just before the run
	Stolen   float64 // part of the time of all cores that the host of a virtual machine took during the run
	Flush    float64 // nanoseconds in which the disk takes a record
	Versions map[string]string
	Flags    string
	Trial    bool // shorter or smaller than the default, on a busy machine, or without a disk
	Rows     []result
	Curves   []*curve
	Listing  *listing
	Restart  *restart
	Reruns   []rerun `json:",omitempty"`
}

type result struct {
	claim
	Skipped, Remark     string             `json:",omitempty"`
	Ours, Theirs, Floor rounds             `json:",omitempty"`
	Profiles            map[string][]share `json:",omitempty"`
}

type round struct {
	Figure         float64 // operations a second, or nanoseconds in a timed row
	Operations     int
	Wall           time.Duration
	Server, Client time.Duration      // CPU time
	Kinds          map[string]float64 `json:",omitempty"` // the figure of each kind of operation that was timed by itself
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

// Kinds returns the result for each kind of operation that was timed by itself.
func (r result) Kinds() map[string]result {
	results := map[string]result{}
	for kind := range r.Ours[0].Kinds {
		one := r
		one.Ours, one.Theirs = slices.Clone(r.Ours), slices.Clone(r.Theirs)
		for i := range one.Ours {
			one.Ours[i].Figure, one.Theirs[i].Figure = r.Ours[i].Kinds[kind], r.Theirs[i].Kinds[kind]
		}
		results[kind] = one
	}
	return results
}

// takeWorst gives a row with kinds the figures of the one with the highest ratio.
func (r *result) takeWorst() {
	if kinds := slices.Collect(maps.Values(r.Kinds())); len(kinds) > 0 {
		*r = slices.MaxFunc(kinds, func(a, b result) int { return cmp.Compare(median(a.ratios()), median(b.ratios())) })
	}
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

// speed turns a ratio into one of which more is better.
func (c claim) speed(ratio float64) float64 {
	if c.Timed {
		return 1 / ratio
	}
	return ratio
}

func (r result) Reached() bool { return r.speed(median(r.ratios())) >= r.speed(r.Target) }

func (r result) Verdict() string {
	if r.Target == 0 {
		return "no target"
	}
	goal, outcome := "rate ≥", "missed"
	if r.Timed {
		goal = "time ≤"
	}
	if r.Reached() {
		outcome = "reached"
	}
	return fmt.Sprintf("%s %g: %s", goal, r.Target, outcome)
}

type side struct {
	Name   string
	Rounds rounds
}

// Sides returns those that were measured.
func (r result) Sides() []side {
	all := []side{{"Fitz", r.Ours}, {r.Peer, r.Theirs}, {"TCP echo", r.Floor}}
	return slices.DeleteFunc(all, func(s side) bool { return len(s.Rounds) == 0 })
}

func (r result) print() {
	if r.Skipped != "" {
		fmt.Printf("%s: SKIPPED: %s\n\n", r.Name, r.Skipped)
		return
	}
	fmt.Printf("%s: %s\n", r.Name, r.Work)
	for _, s := range r.Sides() {
		fmt.Printf("  %-22s %18s", s.Name, r.Figure(s.Rounds))
		if cpu := s.Rounds.ServerCPU(); cpu > 0 {
			fmt.Printf("   server %8s/%s, %5s busy   client %5s busy", nanoseconds(cpu), r.Operation, percent(s.Rounds.ServerBusy()), percent(s.Rounds.ClientBusy()))
		}
		if s.Rounds.ClientBound() {
			fmt.Print("   client-bound")
		}
		fmt.Println()
	}
	if kinds := r.Kinds(); len(kinds) > 1 {
		fmt.Printf("  at %s\n", r.Remark)
		for _, kind := range slices.Sorted(maps.Keys(kinds)) {
			k := kinds[kind]
			fmt.Printf("  %-22s %18s against %s: %s\n", kind, k.Figure(k.Ours), k.Figure(k.Theirs), k.Ratio())
		}
	}
	fmt.Printf("  ratio %s, %s\n  %s\n\n", r.Ratio(), r.Verdict(), r.Guarantees)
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

func newReport(o *options) (*report, error) {
	machine, machineErr := describeMachine()
	busy, busyErr := busyCores()
	flush, flushErr := flushTime()
	noDisk, diskErr := tempInMemory()
	versions, err := versions()
	return &report{
		Date: time.Now().UTC().Format(time.DateOnly), Machine: machine, Busy: busy, Flush: flush, Versions: versions,
		Flags: fmt.Sprintf("--rows '%s' --round %v --rounds %d --largest %d --gigabytes %g", o.rows, o.round, o.rounds, o.largest, o.gigabytes),
		Trial: o.round < defaultRound || o.rounds < defaultRounds || o.largest < defaultLargest || busy > 0.5 || noDisk,
	}, errors.Join(machineErr, busyErr, flushErr, diskErr, err)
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
	text, err := exec.Command(redisServer, "--version").Output()
	if errors.Is(err, exec.ErrNotFound) {
		text, err = []byte("not installed"), nil
	}
	all["Redis"], _, _ = strings.Cut(strings.TrimPrefix(string(text), "Redis server v="), " sha=")
	return all, err
}

// Names below the folder of --out.
const (
	pageFile    = "performance.md"
	assetFolder = "performance"
	runFile     = assetFolder + "/run.json"
)

func (rep *report) save(dir string) error {
	text, err := json.MarshalIndent(rep, "", " ")
	if err := errors.Join(err, os.MkdirAll(filepath.Join(dir, assetFolder), 0o755)); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, runFile), append(text, '\n'), 0o644)
}
