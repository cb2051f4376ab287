package engine

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"go.uber.org/goleak"

	"github.com/fitzwire/fitz/conformance/driver"
	"github.com/fitzwire/fitz/conformance/oracle"
	"github.com/fitzwire/fitz/conformance/rawpeer"
	"github.com/fitzwire/fitz/conformance/scenario"
	"github.com/fitzwire/fitz/conformance/vectors"
)

// Config is what a run is about.
type Config struct {
	Spec      *oracle.Spec
	SpecFiles fs.FS // spec/, for the names of settings and bounds
	Scenarios []*scenario.Scenario
	Vectors   []vectors.Vector // given to every driver that has the feature; none: left out

	Drivers []DriverSource // of the clients that are judged
	Broker  BrokerSource
	Select  Selection
	Known   []Known

	Slots    int                          // cases at a time; 0: two for each processor, at least four
	Seed     uint64                       // of everything random; each case has a seed of its own made of it
	Replay   string                       // beginning of the command line that replays one case
	Bodies   int                          // bytes to which every body of a job, key or record is padded; 0: none is
	QUIC     bool                         // clients reach their links over QUIC in place of TCP
	Traces   bool                         // keep frames, events and steps of cases that pass too
	Progress func(done, all int, c *Case) // after each case; calls do not overlap

	// Detour, unless nil, executes the requests of peers, such as over HTTP. It waits for the reply, so it suits only
	// scenarios without the step start. Calls may overlap.
	Detour func(context.Context, PeerRequest) (oracle.Record, error)
}

// PeerRequest is a request that a scenario gives to a peer.
type PeerRequest struct {
	Scenario  *scenario.Scenario
	Peer      *rawpeer.Peer
	WebSocket string // the address of that listener of the default broker
	Message   string
	Value     oracle.Value
}

// DriverSource starts the drivers of one client.
type DriverSource struct {
	Language string // at the end of the names of its cases; may be empty when there is no other one
	Start    func(ctx context.Context) (*driver.Driver, error)
	Name     string // command line, for the report
	Limits   driver.Limits
}

// Engine runs the cases of one configuration.
type Engine struct {
	Config
	catalog *scenario.Catalog
	flags   map[string]string // of settings of a broker
	dev     development
	keys    lazyMaterial
	forms   map[string]oracle.Form
	number  sync.Mutex // guards cases
	cases   uint64
	realms  string // beginning of the name of every realm
}

// New checks a configuration.
func New(c Config) (*Engine, error) {
	catalog, err := scenario.LoadCatalog(c.SpecFiles)
	if err != nil {
		return nil, err
	}
	flags, err := loadFlags(c.SpecFiles)
	if err != nil {
		return nil, err
	}
	for _, pattern := range c.Select.Scenarios {
		if _, err := path.Match(pattern, ""); err != nil {
			return nil, fmt.Errorf("pattern %q: %w", pattern, err)
		}
	}
	if c.Slots <= 0 {
		c.Slots = max(4, 2*runtime.NumCPU()) // cases wait for most of their time
	}
	c.Drivers = slices.Clone(c.Drivers)
	for i := range c.Drivers {
		if c.Drivers[i].Limits == (driver.Limits{}) {
			c.Drivers[i].Limits = driver.DefaultLimits
		}
	}
	dev, err := loadDevelopment(c.SpecFiles)
	if err != nil {
		return nil, err
	}
	e := &Engine{Config: c, catalog: catalog, flags: flags, dev: dev, forms: map[string]oracle.Form{}, realms: "r"}
	if c.Broker.Addresses != nil { // it still has the data of earlier runs, also of those with the same seed
		e.realms += strconv.FormatUint(uint64(rand.Uint32()), 36) + "x"
	}
	for _, m := range c.Spec.Messages() {
		e.forms[m.Name] = m.Forms[0]
	}
	return e, nil
}

// form is the form of a message that was written without one: the request of an operation, the only form of others.
func (e *Engine) form(message string) oracle.Form {
	if e.catalog.Messages[message] {
		return oracle.Request
	}
	return e.forms[message]
}

// Run runs every chosen case and returns what was found out. It ends early, with the cases so far, when ctx ends; the error is then of ctx.
func (e *Engine) Run(ctx context.Context) (*Run, error) {
	leaks := watchLeaks()
	defer e.dropMaterial()
	run := &Run{
		Started: time.Now(), Seed: e.Seed, Slots: e.Slots, Filtered: !e.Select.Whole(), Broker: e.Broker.info(),
	}
	var languages []string
	for i := range e.Drivers {
		languages = append(languages, e.Drivers[i].Language)
		run.Subjects = append(run.Subjects, Info{Command: e.Drivers[i].Name, Language: e.Drivers[i].Language})
	}
	cells := Matrix(e.Scenarios, languages, e.Select)
	run.Cases = make([]Case, len(cells))
	begin := time.Now()
	e.runVectors(ctx, run)
	e.runCells(ctx, run, cells, begin)
	run.Duration = time.Since(begin)
	if len(languages) == 0 { // a client's known failure, with or without a language, is then unseen and not stale
		languages = []string{"", "any"}
	}
	run.settleKnown(e.Known, Matrix(e.Scenarios, languages, Selection{}))
	run.Levels = e.levels(run)
	run.Left = leaks()
	return run, context.Cause(ctx)
}

// runs counts the runs of this process: those that go on, and all that ever began.
var runs struct {
	sync.Mutex
	active int
	begun  uint64
}

// watchLeaks returns a function that reports at the end of a run which goroutines and processes of it are left. Those of runs beside it
// cannot be distinguished from its own, so that it reports nothing when there were any.
func watchLeaks() func() []string {
	runs.Lock()
	defer runs.Unlock()
	alone := runs.active == 0
	runs.active++
	runs.begun++
	mine := runs.begun
	goroutines, processes := goleak.IgnoreCurrent(), children()
	return func() []string {
		runs.Lock()
		runs.active--
		alone = alone && runs.begun == mine
		runs.Unlock()
		if !alone {
			return nil
		}
		var left []string
		for pid, name := range children() {
			if _, before := processes[pid]; !before {
				left = append(left, fmt.Sprintf("process %s %s", pid, name))
			}
		}
		if err := goleak.Find(goroutines); err != nil {
			left = append(left, err.Error())
		}
		return left
	}
}

// children is the processes that this one has started and that run, where the system lists them under /proc. Those that a driver started are
// its own affair, whose end the driver package checks.
func children() map[string]string {
	out := map[string]string{}
	names, err := filepath.Glob("/proc/[0-9]*/stat")
	if err != nil {
		return out
	}
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			continue // it has ended meanwhile
		}
		pid, rest, _ := strings.Cut(string(text), " (")
		program, rest, _ := strings.Cut(rest, ") ")
		fields := strings.Fields(rest) // state, parent
		if len(fields) > 1 && fields[0] != "Z" && fields[1] == strconv.Itoa(os.Getpid()) {
			out[pid] = program
		}
	}
	return out
}

// runCells gives the cells to the slots.
func (e *Engine) runCells(ctx context.Context, run *Run, cells []Cell, begin time.Time) {
	next := make(chan int)
	var slots sync.WaitGroup
	var telling sync.Mutex
	done := 0
	for range min(e.Slots, max(len(cells), 1)) {
		slots.Go(func() {
			s := &slot{engine: e, drivers: map[string]*driver.Driver{}, hellos: map[string]*driver.Hello{}}
			last := map[string]*Case{} // that used the driver which the slot still has, by language
			for i := range next {
				c := &run.Cases[i]
				*c = s.run(ctx, cells[i], begin)
				if c.Subject == string(scenario.Client) {
					last[c.Language] = c
				}
				telling.Lock()
				done++
				for i := range e.Drivers {
					run.Subjects[i].learn(s.hellos[e.Drivers[i].Language])
				}
				if e.Progress != nil {
					e.Progress(done, len(cells), c)
				}
				telling.Unlock()
			}
			for language, f := range s.close() {
				last[language].judge(f)
			}
		})
	}
	given := 0
	for given < len(cells) && ctx.Err() == nil {
		select {
		case next <- given:
			given++
		case <-ctx.Done():
		}
	}
	close(next)
	slots.Wait()
	run.Cases = run.Cases[:given]
}

// driver returns where the drivers of a language come from, nil when there are none.
func (e *Engine) driver(language string) *DriverSource {
	for i := range e.Drivers {
		if e.Drivers[i].Language == language {
			return &e.Drivers[i]
		}
	}
	return nil
}

// learn takes over the hello of a driver.
func (i *Info) learn(h *driver.Hello) {
	if h == nil || i.Name != "" {
		return
	}
	i.Name, i.Version, i.Language, i.Features = h.Name, h.Version, cmp.Or(i.Language, h.Language), h.Features
}

// caseNumber numbers the cases of a run.
func (e *Engine) caseNumber() uint64 {
	e.number.Lock()
	defer e.number.Unlock()
	e.cases++
	return e.cases
}

// seedOf is the seed of a cell: equal for equal seeds of runs, whatever else runs, and for all languages.
func (e *Engine) seedOf(c Cell) uint64 {
	c.Language = ""
	h := uint64(14695981039346656037) // FNV-1a
	for _, b := range []byte(c.Name()) {
		h = (h ^ uint64(b)) * 1099511628211
	}
	return (h ^ e.Seed) >> 1 // drivers keep it in signed numbers
}

// vectorsMax is how long a driver may take for the vectors before it counts as hanging.
const vectorsMax = time.Minute

// wrongMax is how many wrong answers are kept.
const wrongMax = 100

// runVectors gives the golden vectors to a driver of their own for each language.
func (e *Engine) runVectors(ctx context.Context, run *Run) {
	if len(e.Vectors) == 0 {
		return
	}
	for i := range e.Drivers {
		if ctx.Err() != nil {
			return
		}
		v := Vectors{Language: e.Drivers[i].Language, Verdict: Pass}
		begin := time.Now()
		v.judge(e.askVectors(ctx, &e.Drivers[i], &run.Subjects[i], &v))
		v.Duration = time.Since(begin)
		run.Vectors = append(run.Vectors, v)
	}
}

// judge makes the verdict of the answers, or of the error that ended them.
func (v *Vectors) judge(err error) {
	var f *driver.Failure
	switch {
	case errors.As(err, &f):
		v.Verdict, v.Reason = Fail, f.Error()
	case errors.Is(err, errNoVectors):
		v.Verdict, v.Reason = Unsupported, err.Error()
	case err != nil:
		v.Verdict, v.Reason = Fail, err.Error()
	case v.WrongAll > 0:
		v.Verdict, v.Reason = Fail, fmt.Sprintf("%d of %d answers are wrong", v.WrongAll, v.Checked)
	}
}

var errNoVectors = errors.New("the driver lacks the feature vectors")

// askVectors sends commands some at a time, so that neither side waits for the other.
func (e *Engine) askVectors(ctx context.Context, source *DriverSource, subject *Info, v *Vectors) error {
	d, err := source.Start(ctx)
	if err != nil {
		return err
	}
	defer d.Kill()
	h := d.Hello()
	subject.learn(&h)
	if !d.Has("vectors") {
		return errNoVectors
	}
	ctx, cancel := context.WithTimeoutCause(ctx, vectorsMax, errDeadline)
	defer cancel()
	const window = 64
	var open []question
	for i := range e.Vectors {
		if !e.Vectors[i].ForClients() {
			continue
		}
		call, err := d.Send(driver.Command{Cmd: "vector.read", Args: e.Vectors[i].ReadArgs()})
		if err != nil {
			return err
		}
		if open = append(open, question{&e.Vectors[i], call}); len(open) < window {
			continue
		}
		if err := v.take(ctx, d, open[0]); err != nil {
			return err
		}
		open = open[1:]
	}
	for _, q := range open {
		if err := v.take(ctx, d, q); err != nil {
			return err
		}
	}
	if f := d.Close(); f != nil {
		return f
	}
	return nil
}

// question is a vector that the driver was asked to read.
type question struct {
	vector *vectors.Vector
	call   *driver.Call
}

func (v *Vectors) take(ctx context.Context, d *driver.Driver, q question) error {
	reply, err := d.Wait(ctx, q.call)
	if err != nil {
		return err
	}
	v.Checked++
	switch {
	case reply.Unsupported():
		return d.Fail(driver.FailureFalseFeature, "it announces vectors and does not know vector.read")
	case reply.OK == nil:
		err = fmt.Errorf("%s", scenario.Show(reply.Err))
	default:
		err = vectors.CheckRead(*q.vector, reply.OK)
	}
	if err == nil {
		return nil
	}
	v.WrongAll++
	if len(v.Wrong) < wrongMax {
		v.Wrong = append(v.Wrong, q.vector.ID+": "+err.Error())
	}
	return nil
}

// asMap is a value as JSON has it.
func asMap(v any) (map[string]any, error) {
	text, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	var m map[string]any
	return m, json.Unmarshal(text, &m)
}
