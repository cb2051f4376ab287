package kubernetes

import (
	"fmt"
	"slices"
	"strings"
)

// outageAnnotation lets a pod restart although the cluster loses its majority. It is no value of the chart, because a
// rollback takes no values, and --reuse-values would keep it forever. On a pod, it is gone with that restart. Its value
// is the digest of the template that it allows, so that it allows no other release if that restart never comes.
const outageAnnotation = "fitz/allow-outage"

// checkMajority rejects a rolling update that would stop a cluster that serves. Kubernetes restarts the pods from the
// highest ordinal down, and waits for each, but ignores the lower ones. voters is nil if no node tells.
func (r *release) checkMajority(w workload, voters map[string]bool) error {
	if len(w.pods) < small || r.manualRestarts || w.isRollingTo(r.template) {
		return nil
	}
	majority := len(w.pods)/2 + 1
	voting, down := r.classify(w.pods, voters)
	if len(voting) < majority {
		return nil // there is none to lose, and the release may be the repair
	}
	for ordinal := len(w.pods) - 1; ordinal >= w.partition(); ordinal-- {
		down = slices.DeleteFunc(down, func(o int) bool { return o == ordinal }) // it is ready before the next restarts
		p := w.pods[ordinal]
		switch {
		case p == nil, p.template() == r.template, !slices.Contains(voting, ordinal), len(w.pods)-len(down)-1 >= majority:
			continue
		case r.outageAllowedBy(p):
			fmt.Fprintf(r.out, "Writes stop while nodes restart, as %s on %s allows.\n", outageAnnotation, r.pod(ordinal))
		case w.undoes(r.template, down):
			fmt.Fprintf(r.out, "This undoes an upgrade that is stuck. Writes stop while %s restarts.\n", r.pod(ordinal))
		default:
			return r.majorityError(p, down)
		}
		break
	}
	return nil
}

// checkResizeStart rejects the first step of a resize while a node is down, because in the next step the operator deletes
// pods, which no hook sees. Once the StatefulSet lists other nodes than the cluster has, the resize has begun, and an
// upgrade may be what repairs or reverts it.
func (r *release) checkResizeStart(w workload, found existing) error {
	if !r.Resizing || found.members < small || found.members == r.nodes() || w.set != nil && w.set.Spec.nodes() != found.members {
		return nil
	}
	members := w.pods[:min(found.members, len(w.pods))]
	_, down := r.classify(members, found.voters)
	first := slices.IndexFunc(members, func(p *pod) bool { return p != nil })
	if len(down) == 0 || first < 0 {
		return nil
	}
	if r.outageAllowedBy(members[first]) {
		fmt.Fprintf(r.out, "The resize begins while a node is down, as %s on %s allows.\n", outageAnnotation, r.pod(first))
		return nil
	}
	return fmt.Errorf(`%w, because its steps restart the other nodes. Not ready: %s.
Nothing was changed. Repair the cluster with nodes=%d and resizing=false, and try again when all nodes are ready.
%s`, ErrResizeWhileDown, r.podNames(down), found.members, r.outageAdvice(members[first]))
}

// classify returns the ordinals of the nodes that vote, and of those that are down. A node can be both: readiness lags
// behind a failure, and a voter that is not ready cannot be relied on.
func (r *release) classify(pods []*pod, voters map[string]bool) (voting, down []int) {
	for ordinal, p := range pods {
		votes := voters[r.pod(ordinal)] || voters == nil && p.ready()
		if votes {
			voting = append(voting, ordinal)
		}
		if !votes || !p.ready() {
			down = append(down, ordinal)
		}
	}
	return voting, down
}

func (r *release) outageAllowedBy(p *pod) bool {
	return p.Metadata.Annotations[outageAnnotation] == r.template
}

func (r *release) outageAdvice(p *pod) string {
	return fmt.Sprintf(`To accept an outage instead, run this and try again with the same values:
  kubectl --namespace %s annotate --overwrite pod %s %s=%s`, p.Metadata.Namespace, p.Metadata.Name, outageAnnotation, r.template)
}

// isRollingTo reports whether Kubernetes already restarts the pods with that template, so that a release changes nothing.
func (w workload) isRollingTo(template string) bool {
	return w.set != nil && w.set.Spec.template() == template && w.set.Spec.UpdateStrategy.Type != "OnDelete"
}

// undoes reports whether a template is the last one with which all nodes were ready, and whether the unfinished rollout
// has replaced every node that is down.
func (w workload) undoes(template string, down []int) bool {
	return w.previous == template &&
		!slices.ContainsFunc(down, func(ordinal int) bool { return w.pods[ordinal].template() != w.set.Spec.template() })
}

func (r *release) podNames(ordinals []int) string {
	names := make([]string, len(ordinals))
	for i, ordinal := range ordinals {
		names[i] = r.pod(ordinal)
	}
	return strings.Join(names, " and ")
}

func (r *release) majorityError(restarted *pod, down []int) error {
	return fmt.Errorf(`%[1]w: Kubernetes would restart %[2]s without waiting for %[3]s.
Nothing was changed. Try again when all nodes are ready. If the new values are the repair, apply them there first:
1. Upgrade with the new values and manualRestarts=true, and do not wait for the pods.
2. Delete %[3]s, and wait until all nodes are ready.
3. Upgrade with manualRestarts=false. To undo these steps later, roll back to a revision from before step 1.
%[4]s`, ErrMajority, restarted.Metadata.Name, r.podNames(down), r.outageAdvice(restarted))
}
