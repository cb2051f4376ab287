package clustertest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/testenv/localcluster"
)

// The guide's order completes while its workers and the leader are killed. A worker dies after each kind of effect and
// after each kind of checkpoint. The leader dies during the packing and during the sleep, and with -full at every one
// of those points. Every second order gets no approval, and is refunded.
func TestOrdersCompleteWhileWorkersAndTheLeaderAreKilled(t *testing.T) {
	t.Parallel()
	points := []string{"charge", "stored charge", "sent parcels", "pack", "ship", "stored ship", "refund", "stored refund"}
	s := newShop(t)
	s.killsWorker, s.killsLeader = points, []string{"pack"}
	orders := make([]uint64, 4)
	if *full {
		s.killsLeader, orders = slices.Clone(points), make([]uint64, 40)
	}
	for i := range orders {
		timeout := []string{"168h", "300ms"}[i%2]
		s.await(func() (err error) {
			options := &fitz.SendOptions{Key: fmt.Sprint(i), KeepFinished: new(time.Hour)}
			orders[i], err = s.queue.Send(t.Context(), orderQueue, []byte(timeout), options)
			return err
		})
	}
	s.startWorker()
	s.startWorker()
	for _, id := range orders {
		s.runUntil(id, fitz.QueueJobStateBlocked, "cool-off")
	}
	s.killLeader()
	for _, id := range orders {
		s.signal(id, "cool-off")
	}
	for i, id := range orders {
		if i%2 == 0 {
			s.runUntil(id, fitz.QueueJobStateBlocked, "approval")
			s.signal(id, "approval")
		}
		s.runUntil(id, fitz.QueueJobStateCompleted, "")
	}

	for i, id := range orders {
		s.verifyEffects(id, i%2 == 0)
		s.verifyNoStoredStepRanAgain(id)
	}
	if len(s.killsWorker)+len(s.killsLeader) > 0 {
		t.Errorf("no worker was killed at %q, and no leader at %q", s.killsWorker, s.killsLeader)
	}
	s.whole()
	s.await(func() error {
		info, err := s.queue.Info(t.Context(), packingQueue, nil)
		if info.Ready+info.Delayed+info.Blocked+info.Running+info.Dead > 0 {
			t.Errorf("parcels are left: %+v", info)
		}
		return err
	})
	t.Logf("%d orders, %d events, checksum %s on all nodes", len(orders), len(s.events), s.checksum())
}

// shop is a cluster with worker processes, and the record of their effects.
type shop struct {
	*cluster
	queue    *fitz.QueueClient
	recorder string
	reports  chan shopReport
	events   []shopEvent
	workers  map[int]*exec.Cmd // by process ID

	killsWorker, killsLeader []string // the kinds of events at which a kill is still to come
}

// shopReport is an event whose handler waits until resume is closed.
type shopReport struct {
	shopEvent
	resume chan struct{}
}

func newShop(t *testing.T) *shop {
	s := &shop{cluster: newCluster(t, 3), reports: make(chan shopReport, 64), workers: map[int]*exec.Cmd{}}
	s.found()
	s.queue = s.connect(s.URL(0)).Queue()
	recorder := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, request *http.Request) {
		report := shopReport{resume: make(chan struct{})}
		if json.NewDecoder(request.Body).Decode(&report.shopEvent) != nil {
			return // its worker was killed
		}
		s.reports <- report
		select {
		case <-report.resume:
		case <-t.Context().Done():
		}
	}))
	t.Cleanup(recorder.Close)
	s.recorder = recorder.URL
	return s
}

func (s *shop) startWorker() {
	worker := localcluster.Command(s.t.Context(), os.Args[0])
	worker.Env, worker.Stderr = append(os.Environ(), shopVariable+"="+s.URL(0)+" "+s.recorder), os.Stderr
	must(s.t, worker.Start())
	s.t.Cleanup(func() { killReplica(worker) })
	s.workers[worker.Process.Pid] = worker
}

// killLeader restarts the previous victim first, so that another node must take over.
func (s *shop) killLeader() {
	leader := s.whole()
	leader.Kill()
	s.t.Logf("killed the leader %s", leader.Name)
}

// signal runs "fitz queue signal" until it succeeds.
func (s *shop) signal(id uint64, name string) {
	s.await(func() error {
		output, err := s.cli("queue", "signal", orderQueue, fmt.Sprint(id), name, "yes", "--url", s.URL(0)).CombinedOutput()
		if err != nil {
			return fmt.Errorf("%w: %s", err, output)
		}
		return nil
	})
}

// runUntil lets the handlers run until an order has a state and waits for a step, or for none.
func (s *shop) runUntil(id uint64, state fitz.QueueJobState, step string) {
	s.t.Helper()
	s.await(func() error {
		for len(s.reports) > 0 {
			s.record(<-s.reports)
		}
		r, err := s.queue.Get(s.t.Context(), orderQueue, id, nil)
		if err == nil && (r.State != state || r.AwaitedStep != step) {
			return fmt.Errorf("want %s at %q: %+v", state, step, r)
		}
		return err
	})
}

// record notes an event, and kills its worker or else the leader if that is due.
func (s *shop) record(r shopReport) {
	defer close(r.resume)
	s.events = append(s.events, r.shopEvent)
	if i := slices.Index(s.killsWorker, r.What); i >= 0 && s.workers[r.Worker] != nil {
		s.killsWorker = slices.Delete(s.killsWorker, i, i+1)
		killReplica(s.workers[r.Worker])
		delete(s.workers, r.Worker)
		s.t.Logf("killed a worker at %q of order %d", r.What, r.Order)
		s.startWorker()
	} else if i := slices.Index(s.killsLeader, r.What); i >= 0 {
		s.killsLeader = slices.Delete(s.killsLeader, i, i+1)
		s.killLeader()
	}
}

// values returns the distinct values of one kind of an order's events, sorted.
func (s *shop) values(order uint64, what string) (values []string) {
	for _, e := range s.events {
		if e.Order == order && e.What == what {
			values = append(values, e.Value)
		}
	}
	slices.Sort(values)
	return slices.Compact(values)
}

// verifyEffects checks that all runs of an order saw one charge and one set of parcels, and ended it in one way.
func (s *shop) verifyEffects(order uint64, approved bool) {
	charges, labels := s.values(order, "stored charge"), s.values(order, "pack")
	if len(charges) != 1 || !slices.Contains(s.values(order, "charge"), charges[0]) {
		s.t.Errorf("order %d: stored %q of the charges %q", order, charges, s.values(order, "charge"))
	}
	if batches := s.values(order, "packed parcels"); len(batches) != 1 || len(labels) != parcelsEach {
		s.t.Errorf("order %d: the batches %q have the labels %q", order, batches, labels)
	}
	endings := map[string][]string{"ship": nil, "refund": charges}
	if approved {
		endings = map[string][]string{"ship": {strings.Join(labels, " ")}, "refund": nil}
	}
	for what, want := range endings {
		if got := s.values(order, what); !slices.Equal(got, want) {
			s.t.Errorf("order %d: %s has %q, want %q", order, what, got, want)
		}
	}
}

// verifyNoStoredStepRanAgain checks that no run repeated an effect whose step was stored before the run began.
func (s *shop) verifyNoStoredStepRanAgain(order uint64) {
	var stored []string
	storedBefore := map[string][]string{} // by run
	for _, e := range s.events {
		switch name, isStored := strings.CutPrefix(e.What, "stored "); {
		case e.Order != order:
		case isStored:
			stored = append(stored, name)
		case name == "run":
			storedBefore[e.Run] = stored
		case slices.Contains(storedBefore[e.Run], name):
			s.t.Errorf("order %d: the step %q ran again after it was stored", order, name)
		}
	}
}
