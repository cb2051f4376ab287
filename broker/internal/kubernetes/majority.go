package kubernetes

import (
	"fmt"
	"slices"
	"strings"
)

// outageAnnotation lets a pod restart although the cluster loses its majority. It is no value of the chart, because a
// rollback takes no values, and --reuse-values would keep it forever. On a pod, it is gone with that restart.
const outageAnnotation = "fitz/allow-outage"

// checkMajority rejects a rolling update that would stop a cluster that serves. Kubernetes restarts the pods from the
// highest ordinal down, and waits for each, but ignores the lower ones. voters is nil if no node tells.
func (r *release) checkMajority(w workload, voters map[string]bool) error {
	if len(w.pods) < small || r.manualRestarts || w.isRollingTo(r.template) {
		return nil
	}
	majority, voting := len(w.pods)/2+1, 0
	votes, down := make([]bool, len(w.pods)), []int{}
	for ordinal, p := range w.pods {
		// Readiness lags behind a failure, and a voter that is not ready cannot be relied on.
		votes[ordinal] = voters[r.pod(ordinal)] || voters == nil && p.ready()
		if votes[ordinal] {
			voting++
		}
		if !votes[ordinal] || !p.ready() {
			down = append(down, ordinal)
		}
	}
	if voting < majority {
		return nil // there is none to lose, and the release may be the repair
	}
	for ordinal := len(w.pods) - 1; ordinal >= w.partition(); ordinal-- {
		down = slices.DeleteFunc(down, func(o int) bool { return o == ordinal }) // it is ready before the next restarts
		p := w.pods[ordinal]
		switch {
		case p == nil, p.template() == r.template, !votes[ordinal], len(w.pods)-len(down)-1 >= majority:
			continue
		case p.Metadata.Annotations[outageAnnotation] == "true":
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

func (r *release) majorityError(restarted *pod, down []int) error {
	names := make([]string, len(down))
	for i, ordinal := range down {
		names[i] = r.pod(ordinal)
	}
	return fmt.Errorf(`%[1]w: Kubernetes would restart %[2]s without waiting for %[3]s.
Nothing was changed. Try again when all nodes are ready. If the new values are the repair, apply them there first:
1. Upgrade with the new values and manualRestarts=true, and do not wait for the pods.
2. Delete %[3]s, and wait until all nodes are ready.
3. Upgrade with manualRestarts=false.
To accept the outage instead, run this and try again:
  kubectl --namespace %[4]s annotate pod %[2]s %[5]s=true`,
		ErrMajority, restarted.Metadata.Name, strings.Join(names, " and "), restarted.Metadata.Namespace, outageAnnotation)
}
