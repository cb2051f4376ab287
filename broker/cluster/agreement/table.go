// Package agreement compares the wall clocks and settings of a cluster's nodes (CL-20 to CL-23), so
// that one node which is wrong cannot delete the data of all.
//
// Each node adds a Report to what it regularly tells the others, and keeps theirs in a Table.
package agreement

import (
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// Report is what a node tells the others about its clock and its settings. Times are in microseconds.
type Report struct {
	Process uint64 `json:"process"` // random, and not 0
	Wall    int64  `json:"wall"`
	Sent    int64  `json:"sent"` // the sender's monotonic time
	// Echoes has, by the process of each peer, the sender's wall time when that peer's latest report
	// arrived, minus the report's Sent.
	Echoes   map[uint64]int64 `json:"echoes,omitempty"`
	Settings Digests          `json:"settings,omitempty"`
	// Outvoted means that no majority is known to have the sender's retention rules.
	Outvoted bool `json:"outvoted,omitempty"`
	// IndexBudget is the sender's queue_index_total_bytes_max.
	IndexBudget int64 `json:"index_budget,omitempty"`
	// Connectors is the digest of protect_connectors. Releases up to 0.5.0 have it in Settings, and only if it is on.
	Connectors string `json:"connectors,omitempty"`
}

// Table holds the latest report of each other node. It is safe for concurrent use.
type Table struct {
	name    string
	process uint64
	own     clock.Clock
	limit   int64 // cluster_clock_skew_ms, in microseconds

	verdict atomic.Pointer[verdict]
	reached atomic.Int64 // the highest recent result of Reached

	mu        sync.Mutex
	settings  Digests
	budget    int64            // see Report.IndexBudget
	peers     map[string]*peer // also those that have become unreachable
	voters    []string
	reachable []string
}

// peer is what is known about another node.
type peer struct {
	process  uint64
	origin   span
	echo     int64
	budget   int64
	settings Digests

	comparesConnectors bool // it sends Report.Connectors
}

// verdict is what follows from the reports. It is replaced, and never changed.
type verdict struct {
	clocks
	budget   int64 // the least that is not 0
	outvoted bool
}

// NewTable returns the table of the node with a name, which has heard from nobody.
func NewTable(name string, own clock.Clock, skewLimit time.Duration, settings Digests) *Table {
	t := &Table{
		name: name, process: rand.Uint64() | 1, own: own, limit: skewLimit.Microseconds(),
		settings: settings, peers: map[string]*peer{},
	}
	t.verdict.Store(&verdict{clocks: unchecked, outvoted: true})
	return t
}

// Report returns this node's report, which should be sent at once.
func (t *Table) Report() Report {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := Report{Process: t.process, Echoes: map[uint64]int64{}, Outvoted: t.Outvoted(), IndexBudget: t.budget}
	r.Settings, r.Connectors = t.reportedSettings(), t.settings[connectorsKey]
	for _, p := range t.peers {
		r.Echoes[p.process] = p.echo
	}
	r.Wall, r.Sent = t.own.Wall().UnixMicro(), t.now()
	return r
}

// Hear takes the report that a node has just sent.
func (t *Table) Hear(name string, r Report) {
	wall, now := t.own.Wall().UnixMicro(), t.now()
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.peers[name]
	if p == nil {
		if len(t.peers) == bounds.ClusterPeersMax {
			return // until Observe has removed the nodes that are gone
		}
		p = &peer{origin: anytime}
		t.peers[name] = p
	}
	p.process, p.settings, p.echo = r.Process, r.ownSettings(), wall-plausible(r.Sent)
	p.budget, p.comparesConnectors = r.IndexBudget, r.Connectors != ""
	p.origin.earliest = plausible(r.Wall) - now
	if echo, heard := r.Echoes[t.process]; heard {
		p.origin.latest = plausible(echo)
	}
	p.origin.latest = max(p.origin.latest, p.origin.earliest) // its clock has stepped since the echo
	t.judge()
}

// Observe takes the names of the voters, and of the other nodes that are reachable.
func (t *Table) Observe(voters, reachable []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.voters, t.reachable = slices.Compact(slices.Sorted(slices.Values(voters))), reachable
	maps.DeleteFunc(t.peers, func(name string, _ *peer) bool {
		return !slices.Contains(voters, name) && !slices.Contains(reachable, name)
	})
	t.judge()
}

// Configure replaces this node's settings, after a file of its configuration has changed.
func (t *Table) Configure(settings Digests) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.settings = settings
	t.judge()
}

// judge publishes a new verdict. The lock is held.
func (t *Table) judge() {
	var known, reachable []*peer
	for _, name := range t.voters {
		if p := t.peers[name]; p != nil {
			known = append(known, p)
			if slices.Contains(t.reachable, name) {
				reachable = append(reachable, p)
			}
		}
	}
	majority := len(t.voters)/2 + 1
	t.verdict.Store(&verdict{
		budget:   leastBudget(t.budget, known),
		clocks:   t.judgeClocks(known, reachable, majority),
		outvoted: len(t.voters) == 0 || 1+t.sharingRetention(known) < majority,
	})
}

// SetIndexBudget sets this node's queue_index_total_bytes_max.
func (t *Table) SetIndexBudget(bytes int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.budget = bytes
	t.judge()
}

// IndexBudget returns the least queue_index_total_bytes_max of this node and the voters, or 0 if none has one. Every
// node holds the whole index, so a voter counts while it is down too.
func (t *Table) IndexBudget() int64 { return t.verdict.Load().budget }

func leastBudget(least int64, peers []*peer) int64 {
	for _, p := range peers {
		if p.budget > 0 && (least == 0 || p.budget < least) {
			least = p.budget
		}
	}
	return least
}

// Difference is a setting, or the wall clock, in which a node differs from the others.
type Difference struct {
	Node, Group, Setting string
	// Offset is how far the node's clock is ahead, if Group is GroupClock.
	Offset time.Duration
}

// Differences compares this node and the reachable ones. The result is sorted by node.
func (t *Table) Differences() []Difference {
	t.mu.Lock()
	defer t.mu.Unlock()
	settings, upgrading := map[string]Digests{t.name: t.settings}, false
	for _, name := range t.reachable {
		if p := t.peers[name]; p != nil {
			settings[name] = p.settings
			upgrading = upgrading || !p.comparesConnectors
		}
	}
	var all []Difference
	usual := mostCommon(settings)
	if upgrading {
		delete(usual, connectorsKey)
	}
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		if offset := t.offset(name); offset != 0 {
			all = append(all, Difference{Node: name, Group: GroupClock, Setting: "wall_clock", Offset: offset})
		}
		all = append(all, usual.differences(name, settings[name])...)
	}
	return all
}
