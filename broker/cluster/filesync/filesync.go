// Package filesync keeps the attachment files of a cluster's nodes equal (docs/protocol/cluster.md).
//
// Files never enter Raft's log; only the rows that name them do. The leader copies a file to the other
// members while it is uploaded (upload.go). A node fetches the files that its rows name and that it
// lacks (fetch.go), and removes those that the leader has forgotten (sweep.go).
//
// Blocks move in short exchanges (exchange.go), so a stalled transfer occupies no connection, and a
// node holds one block in memory for each exchange.
package filesync

import (
	"context"
	"io"
	"log/slog"
	"sync"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/cluster/replica"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/filestore"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// Cluster is what a Sync needs of its node.
type Cluster interface {
	// Exchange lends a connection to Sync.Serve of the node with an id. It may call exchange again on
	// another connection, and interrupts it when ctx ends.
	Exchange(ctx context.Context, to uint64, exchange func(in io.Reader, out io.Writer) error) error
	// Peers returns the latest reports of the reachable nodes.
	Peers() []replica.Report
	// Leader returns the current term and its leader's id, which is 0 if there is none. serving means
	// that this node is that leader, and has loaded its broker lifetime.
	Leader() (term, id uint64, serving bool)
}

// Options describe a Sync.
type Options struct {
	Files   *filestore.Store
	Engine  store.Engine
	Limits  *bounds.Limits
	Cluster Cluster
	Log     *slog.Logger
}

// Sync is one node's part in the replication of files. It is safe for concurrent use.
type Sync struct {
	Options
	replica *replica.Replica
	ctx     context.Context // ends when the node stops
	running sync.WaitGroup

	wakeFetcher, wakeSurveyor chan struct{}

	mu       sync.Mutex // the replica takes it while holding its own lock
	incoming map[filestore.Name]*incoming
	wanted   wanted
	// loads counts how often the data was replaced, and surveyedLoads is its value at the last survey.
	loads, surveyedLoads uint64
	untidy               bool      // a file may have no owner
	leadsSince           time.Time // when this node's latest broker lifetime began
}

// New returns a Sync that does nothing until Start, and ends with ctx.
func New(ctx context.Context, o Options) *Sync {
	return &Sync{
		Options: o, ctx: ctx, wakeFetcher: make(chan struct{}, 1), wakeSurveyor: make(chan struct{}, 1), loads: 1,
		incoming: map[filestore.Name]*incoming{}, wanted: wanted{byName: map[filestore.Name]want{}},
	}
}

// Start begins to fetch and sweep.
func (s *Sync) Start(r *replica.Replica) {
	s.replica = r
	s.running.Go(s.runSurveyor)
	s.running.Go(s.runFetcher)
	s.running.Go(s.runSweeper)
}

// Close waits for the goroutines and removes unfinished files. The context of New has ended, and no
// other call is running.
func (s *Sync) Close() {
	s.running.Wait()
	for _, in := range s.incoming {
		in.abort()
	}
}

// patience is how long a transfer between nodes may make no progress.
func (s *Sync) patience() time.Duration {
	return replica.StallFactor * time.Duration(s.Limits.ClusterDiskWriteMs) * time.Millisecond
}

// retryPause is the time between two attempts to reach a node.
const retryPause = bounds.ClusterConfirmMs * time.Millisecond

// pause waits for a time or for a signal, which may be nil. It reports false when the node stops.
func (s *Sync) pause(d time.Duration, signal <-chan struct{}) bool {
	return clock.Sleep(s.ctx, clock.System(), d, signal)
}

func wake(signal chan<- struct{}) {
	select {
	case signal <- struct{}{}:
	default:
	}
}

func (s *Sync) has(name filestore.Name) bool {
	_, complete := s.Files.Size(name)
	return complete
}
