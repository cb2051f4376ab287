// Package kubernetes is fitzd kubernetes prepare, which the Helm chart runs before every install, upgrade and rollback.
//
// The chart itself decides nothing that depends on the cluster, because Argo CD renders it without one. This command
// first checks the release against the nodes and volumes that exist, and then creates the Secrets that are missing.
// It deletes no object, and its only change to one is clearRollingUpdate. So it can be repeated, interrupted and run
// twice at once.
package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/store"
)

// The reasons for which Prepare rejects a release. Its errors wrap them.
var (
	ErrNoPod           = errors.New("this command runs only in a pod with a service account")
	ErrGrace           = errors.New("a pod would be killed while it drains")
	ErrOlderFormat     = errors.New("a rollback cannot cross a data format")
	ErrResize          = errors.New("the number of nodes cannot change in one step")
	ErrResizeWhileDown = errors.New("a resize cannot begin while a node is down")
	ErrMajority        = errors.New("restarting a node would lose the majority, and stop all writes")
	ErrPartition       = errors.New("the StatefulSet is in the middle of a partitioned update")
	ErrSecret          = errors.New("a Secret cannot be used")
)

// pendingRollback is needed because Helm leaves a release in the state pending-rollback if this command fails, and
// records the attempt as a revision.
const pendingRollback = `If this was a helm rollback, roll back to the revision that "helm history" shows as deployed. ` +
	"Until then Helm rejects upgrades.\n" +
	`To try a rollback again, name the revision that you want: "helm rollback RELEASE REVISION". This attempt counts ` +
	"as a revision, so a rollback without a number would report success and undo nothing."

// release is what the chart is about to apply.
type release struct {
	config.Release
	config *config.Config // of the first node
	api    *client
	out    io.Writer

	template       string // the digest of the nodes' pod template; empty if the chart is too old to have one
	manualRestarts bool   // the StatefulSet gets the strategy OnDelete
}

// Prepare checks a release, and creates its missing Secrets. It prints their names, and never their content.
func Prepare(ctx context.Context, c *config.Config, env func(string) string, out io.Writer) error {
	r := &release{Release: c.Release, config: c, out: out}
	r.template, r.manualRestarts = env("FITZ_CHART_TEMPLATE"), env("FITZ_CHART_MANUAL_RESTARTS") != ""
	if err := r.checkGrace(); err != nil {
		return err
	}
	var err error
	if r.api, err = newClient(env, r.ServiceAccountDir); err != nil {
		return err
	}
	defer r.api.http.CloseIdleConnections()
	found, err := r.survey(ctx)
	if err != nil {
		return err
	}
	if err := errors.Join(found.checkFormat(uint64(store.Formats().Latest())), found.checkNodes(r)); err != nil {
		return fmt.Errorf("%w\n%s", err, pendingRollback)
	}
	nodes, err := r.readWorkload(ctx, found.members)
	if err != nil {
		return err
	}
	err = errors.Join(r.checkPartition(nodes), r.checkResizeStart(nodes, found), r.checkMajority(nodes, found.voters))
	if err != nil {
		return fmt.Errorf("%w\n%s", err, pendingRollback)
	}
	if err := r.ensureSecrets(ctx); err != nil {
		return err
	}
	if err := r.clearRollingUpdate(ctx, nodes); err != nil {
		return err
	}
	r.announceManualRestarts()
	return nil
}

// nodes returns how many nodes the release has.
func (r *release) nodes() int {
	if r.config.Cluster == nil {
		return 1
	}
	return len(r.config.Cluster.Nodes)
}

func (r *release) pod(ordinal int) string { return fmt.Sprintf("%s-%d", r.Name, ordinal) }

func (r *release) checkGrace() error {
	ms, limits := r.config.Limits.DrainGraceMs, "drain_grace_ms"
	if r.config.Cluster != nil {
		ms, limits = ms+r.config.Limits.ClusterDrainCallsMs, "cluster_drain_calls_ms plus drain_grace_ms"
	}
	if drain := time.Duration(ms) * time.Millisecond; r.GraceSeconds > 0 && time.Duration(r.GraceSeconds)*time.Second <= drain {
		return fmt.Errorf("%w: terminationGracePeriodSeconds is %d, and must be above %s, which is %v", ErrGrace, r.GraceSeconds, limits, drain)
	}
	return nil
}
