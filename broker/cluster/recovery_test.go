package cluster_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/fitzwire/fitz/broker/store"
	datadir "github.com/fitzwire/fitz/broker/store/disk"
	"github.com/fitzwire/fitz/broker/store/storetest"
)

// In these tests one node has a real data directory, on a simulated machine.

// mortalEngine takes a node off the network when its process has ended, before the node can acknowledge a later write.
type mortalEngine struct {
	store.Engine
	process *storetest.Process
	disk    *disk
}

func (e mortalEngine) Apply(batches []store.Batch, sync bool) error {
	err := e.Engine.Apply(batches, sync)
	if e.process.Ended() {
		e.disk.host.die(true)
	}
	return err
}

// startProcess starts a node on the directory of a process, unless the process ends while it opens that.
func (w *world) startProcess(n *node, p *storetest.Process) {
	w.Helper()
	engine, err := datadir.Open(p.Options())
	if w.must(err); p.Ended() {
		w.must(engine.Close())
		return
	}
	n.disk = newDisk(nil)
	n.disk.Engine = mortalEngine{engine, p, n.disk}
	w.start(n)
}

// endProcess lets the fault of a node's process happen, unless it has, and returns the machine after it.
func (w *world) endProcess(n *node, p *storetest.Process) *storetest.Machine {
	n.host.die(true)
	machine := p.End()
	w.kill(n)
	return machine
}

// largeValue fills a small memtable with a few writes.
func largeValue(key string) string { return strings.Repeat(key+" ", 1500) }

// ST-17: a node is killed or its fsync fails, and its power fails while it restarts. It still has every entry that it
// has acknowledged, as a majority shows in which it has the only copy.
//
//fitz:tier bulky
func TestNodeSurvivesASecondFaultDuringRecovery(t *testing.T) {
	for seed := *firstSeed; seed < *firstSeed+uint64(*seeds) && !t.Failed(); seed++ {
		t.Log("seed", seed)
		simulate(t, seed, runTwoFaults)
	}
}

func runTwoFaults(w *world) {
	w.found("a", "b", "c")
	victim, other, behind := w.nodes["a"], w.nodes["b"], w.nodes["c"]
	first := func(m *storetest.Machine) *storetest.Process {
		fault := [...]storetest.Fault{storetest.Kill, storetest.FailedSync}[w.random.IntN(2)]
		return storetest.NewProcess(m, fault, w.random.Uint64())
	}
	w.wipe(victim)
	p := first(storetest.NewMachine())
	w.startProcess(victim, p)
	for round := range 5 {
		w.awaitWhole()
		w.kill(behind)
		c := w.connect("writer", w.awaitLeader())
		if round%2 == 0 {
			p.EndAtCompaction()
		} else {
			p.EndAtSync(1+w.random.IntN(4), [...]string{"MANIFEST", ".log"}[w.random.IntN(2)])
		}
		var acknowledged []string
		for i := 0; !p.Ended(); i++ {
			key := fmt.Sprint(round, "-", i)
			if c.KV().Put(w.within(time.Second), keyspace, key, []byte(largeValue(key)), nil) == nil {
				acknowledged = append(acknowledged, key)
			}
		}
		machine := w.endProcess(victim, p)
		w.kill(other)
		_ = c.Close() // its node is gone

		if round%2 == 1 {
			p = storetest.NewProcess(machine, storetest.PowerCut, w.random.Uint64())
			p.EndAtOperation(1 + w.random.IntN(60))
		} else {
			p = storetest.NewProcess(machine, storetest.PowerCutKeepingNames, 0)
			p.EndAfterTableRemoval()
		}
		w.startProcess(victim, p)
		p = first(w.endProcess(victim, p))

		w.startProcess(victim, p)
		w.start(behind)
		for _, key := range acknowledged {
			w.expect(key, largeValue(key))
		}
		w.start(other)
	}
	w.awaitWhole()
	w.awaitEqualData()
}

// ST-18: a node whose log has lost acknowledged entries in a power cut does not start. Otherwise it could be elected by
// a node that never had them.
func TestNodeWhoseLogLostItsEndDoesNotStart(t *testing.T) {
	inCluster(t, func(w *world) {
		victim, behind := w.nodes["a"], w.nodes["c"]
		w.wipe(victim)
		p := storetest.NewProcess(storetest.NewMachine(), storetest.PowerCutKeepingNothing, 0)
		w.startProcess(victim, p)
		w.awaitWhole()
		w.kill(behind)
		pass(2 * time.Second) // joining has deleted a range, which moves the log to the tables
		w.put("key", "acknowledged")
		pass(time.Second + time.Millisecond)
		machine := w.endProcess(victim, p)
		log := w.cutLog(machine, "acknowledged")
		engine, err := datadir.Open(storetest.NewProcess(machine, storetest.Kill, 0).Options())
		if err == nil {
			w.must(engine.Close())
		}
		if !store.IsCorruption(err) || !strings.Contains(err.Error(), log) {
			w.Fatalf("the start returns %v", err)
		}
		w.start(behind)
		w.expect("key", "acknowledged")
	})
}

// cutLog ends the newest log in front of a string, and returns its path.
func (w *world) cutLog(files vfs.FS, at string) string {
	names, err := files.List("data/db")
	w.must(err)
	log := "data/db/" + slices.Max(slices.DeleteFunc(names, func(name string) bool { return !strings.HasSuffix(name, ".log") }))
	f, err := files.Open(log)
	w.must(err)
	content, err := io.ReadAll(f)
	w.must(errors.Join(err, f.Close()))
	f, err = files.Create(log, vfs.WriteCategoryUnspecified)
	w.must(err)
	_, err = f.Write(content[:bytes.Index(content, []byte(at))])
	w.must(errors.Join(err, f.Close()))
	return log
}
