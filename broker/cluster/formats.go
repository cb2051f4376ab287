package cluster

import (
	"fmt"
	"slices"

	"github.com/fitzwire/fitz/broker/cluster/replica"
)

// This file keeps nodes apart whose programs cannot share a cluster (CL-29, CL-31).

// A cluster is upgraded node by node only from this release and its data format, or from later ones.
const (
	oldestRelease = "0.5.0"
	oldestFormat  = 14
)

// upgradeSteps are the two ways to upgrade an older cluster.
var upgradeSteps = fmt.Sprintf("upgrade the cluster to %s first and wait until fitz cluster status shows format %d, "+
	"or stop all nodes and upgrade them together", oldestRelease, oldestFormat)

// tooOld reports whether a format is below oldestFormat and below this program's own. 0, which is the format of a
// node that has not joined, is not.
func tooOld(format uint64, own replica.Report) bool {
	return format != 0 && format < min(oldestFormat, own.Format)
}

// checkFormat rejects a node whose program cannot read the cluster's data, or is too old to run beside this one. If
// such a node is a listed member of a cluster that this node has yet to join or upgrade, this node exits too, so
// that an upgrade stops at its first node.
func (m *mesh) checkFormat(r replica.Report, version string) error {
	format, own := m.replica.DataFormat(), m.replica.Report()
	if r.Format < format {
		return reject("node %q runs fitzd %.40s, which knows data formats up to %d, and the cluster has format %d; upgrade it",
			r.Name, version, r.Format, format)
	}
	if !tooOld(r.Format, own) {
		return nil
	}
	rejection := reject("node %q cannot run beside node %q, whose fitzd %.40s knows data formats only up to %d; %s",
		own.Name, r.Name, version, r.Format, upgradeSteps)
	if r.Cluster != 0 && slices.Contains(own.Names, r.Name) {
		m.exit(rejection)
	}
	return rejection
}

// whyOldFormat is the reason of /readyz while the cluster's format is too old.
func whyOldFormat(format uint64) string {
	return fmt.Sprintf("old_format: the cluster has data format %d until all its members run and are upgraded; %s", format, upgradeSteps)
}
