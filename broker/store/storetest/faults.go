package storetest

import (
	"math/rand/v2"
	"strings"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/fitzwire/fitz/broker/store/disk"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// Fault is a way in which a process ends.
type Fault string

// The faults.
const (
	Kill       Fault = "kill"
	FailedSync Fault = "failed fsync"
	// PowerCut keeps a random part of what is not synced.
	PowerCut Fault = "power cut"
	// PowerCutKeepingNames follows a commit of the file system's journal: it keeps all changes of directories, and no
	// unsynced page.
	PowerCutKeepingNames Fault = "power cut that keeps names"
	// PowerCutKeepingNothing keeps only what is synced.
	PowerCutKeepingNothing Fault = "power cut that keeps nothing"
)

// Process is one use of a Machine, which a fault ends. The program runs on afterwards, but nothing that it does counts.
type Process struct {
	machine *Machine
	random  *rand.Rand
	fault   Fault

	compacted     sync.Map // the paths of the tables that compactions have created
	endsAtRemoval bool

	mu       sync.Mutex
	matches  func(errorfs.Op) bool
	left     int
	survivor *Machine
	ended    chan struct{} // closed by the fault
}

// NewProcess returns a process that will end with that fault. The seed decides what the fault keeps.
func NewProcess(m *Machine, fault Fault, seed uint64) *Process {
	return &Process{machine: m, fault: fault, random: rand.New(rand.NewPCG(seed, 0)), ended: make(chan struct{})}
}

// Options describe the directory "data" for the process, with memtables so small that short histories have table files.
func (p *Process) Options() disk.Options {
	limits := bounds.Default()
	limits.StorageMemtableBytes, limits.StorageCacheBytes = 1<<16, 1<<20
	files := tableWatch{Watch(WindowsRules(p.machine), p.count), p}
	return disk.Options{Dir: "data", Limits: &limits, FS: files, DropCache: p.machine.DropCache, Fail: func(err error) { panic(err) }}
}

// tableWatch tells a process what happens to its table files.
type tableWatch struct {
	vfs.FS
	of *Process
}

func (w tableWatch) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if w.of.endsAtRemoval && strings.HasSuffix(name, ".sst") {
		<-w.of.ended
	}
	if category == "pebble-compaction" {
		w.of.compacted.Store(name, nil)
	}
	return w.FS.Create(name, category)
}

func (w tableWatch) Remove(name string) error {
	err := w.FS.Remove(name)
	if w.of.endsAtRemoval && strings.HasSuffix(name, ".sst") {
		w.of.End()
	}
	return err
}

// EndAtOperation lets the fault happen in front of the nth change or fsync from now, counted from 1.
func (p *Process) EndAtOperation(n int) { p.endAt(n, func(errorfs.Op) bool { return true }) }

// EndAtSync lets the fault happen in front of the nth fsync from now of a file whose path contains a string.
func (p *Process) EndAtSync(n int, file string) {
	p.endAt(n, func(op errorfs.Op) bool { return isSync(op) && strings.Contains(op.Path, file) })
}

// EndAtCompaction lets the fault happen in front of the manifest's fsync after the next compaction, whose record makes
// tables obsolete.
func (p *Process) EndAtCompaction() {
	finished := false
	p.endAt(1, func(op errorfs.Op) bool {
		_, compacted := p.compacted.Load(op.Path)
		finished = finished || compacted && isSync(op)
		return finished && isSync(op) && strings.Contains(op.Path, "MANIFEST-")
	})
}

// EndAfterTableRemoval lets the fault happen when a start has removed a table that it takes for obsolete. Pebble does so
// in the background, and the start's own new table waits for it. So there must be such a table, as after
// EndAtCompaction, and the directory must have the overlay's log.
func (p *Process) EndAfterTableRemoval() { p.endsAtRemoval = true }

func isSync(op errorfs.Op) bool {
	return op.Kind == errorfs.OpFileSync || op.Kind == errorfs.OpFileSyncData
}

func (p *Process) endAt(n int, matches func(errorfs.Op) bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.left, p.matches = n, matches
}

func (p *Process) count(op errorfs.Op) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.survivor != nil || p.matches == nil || !p.matches(op) {
		return nil
	}
	p.left--
	if p.left == 0 {
		p.end(op)
	}
	return nil
}

// end lets the fault happen in front of an operation. Only an fsync can fail, so elsewhere that fault is a kill. The
// lock is held.
func (p *Process) end(op errorfs.Op) {
	switch {
	case p.fault == FailedSync && isSync(op):
		p.survivor = p.machine.AfterFailedSync(op.Path, p.random)
	case p.fault == FailedSync || p.fault == Kill:
		p.survivor = p.machine.AfterKill()
	default:
		p.survivor = p.machine.AfterPowerCut(p.fault, p.random)
	}
	close(p.ended)
}

// Ended reports whether the fault has happened. What the program had returned before a false result counts.
func (p *Process) Ended() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.survivor != nil
}

// End lets the fault happen, unless it has, and returns the machine after it.
func (p *Process) End() *Machine {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.survivor == nil {
		p.end(errorfs.Op{})
	}
	return p.survivor
}
