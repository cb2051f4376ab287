package kubernetes

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// templateAnnotation is on each node's pod, with the chart's digest of its template.
const templateAnnotation = "fitz/template"

// workload is the StatefulSet that the release will change, and its pods.
type workload struct {
	set  *statefulSet // nil if there is none. Its pods may still run
	pods []*pod       // by ordinal, and nil where there is none
	// previous is the digest of the template that an unfinished rollout is replacing, or else empty.
	previous string
}

type container struct {
	Env []struct{ Name, Value string }
}

type podSet struct {
	Template struct {
		Metadata metadata
		Spec     struct{ Containers []container }
	}
	UpdateStrategy struct {
		Type          string
		RollingUpdate *struct{ Partition int }
	}
}

func (s podSet) template() string { return s.Template.Metadata.Annotations[templateAnnotation] }

// nodes returns how many nodes the template lists as the cluster's members.
func (s podSet) nodes() int {
	for _, c := range s.Template.Spec.Containers {
		for _, variable := range c.Env {
			if variable.Name == "FITZ_CLUSTER_NODES" {
				return strings.Count(variable.Value, "=") // each is name=address
			}
		}
	}
	return 1
}

type statefulSet struct {
	Metadata metadata
	Spec     podSet
	Status   struct{ CurrentRevision, UpdateRevision string }
}

// revision is a ControllerRevision, which keeps an earlier template of a StatefulSet.
type revision struct{ Data struct{ Spec podSet } }

type condition struct{ Type, Status string }

type pod struct {
	Metadata metadata
	Status   struct{ Conditions []condition }
}

func (p *pod) ready() bool {
	return p != nil && p.Metadata.DeletionTimestamp == "" && slices.Contains(p.Status.Conditions, condition{"Ready", "True"})
}

func (p *pod) template() string {
	if p == nil {
		return ""
	}
	return p.Metadata.Annotations[templateAnnotation]
}

// partition returns the lowest ordinal that a rolling update restarts. The chart sets none, and Helm keeps a user's.
func (w workload) partition() int {
	if w.set == nil || w.set.Spec.UpdateStrategy.RollingUpdate == nil {
		return 0
	}
	return w.set.Spec.UpdateStrategy.RollingUpdate.Partition
}

// readWorkload reads the pods of the release's nodes, and those of the members that a resize removes.
func (r *release) readWorkload(ctx context.Context, members int) (w workload, err error) {
	if r.template == "" { // the role of such a chart may not read them
		fmt.Fprintln(r.out, "The majority is not checked, because the chart does not set FITZ_CHART_TEMPLATE.")
		return w, nil
	}
	w.pods = make([]*pod, max(r.nodes(), min(members, large)))
	for ordinal := range w.pods {
		if w.pods[ordinal], err = read[pod](ctx, r.api, "pods", r.pod(ordinal)); err != nil {
			return w, err
		}
	}
	w.set, err = read[statefulSet](ctx, r.api.apps(), "statefulsets", r.Name)
	if w.set == nil || w.set.Status.CurrentRevision == w.set.Status.UpdateRevision {
		return w, err
	}
	previous, err := read[revision](ctx, r.api.apps(), "controllerrevisions", w.set.Status.CurrentRevision)
	if previous != nil {
		w.previous = previous.Data.Spec.template()
	}
	return w, err
}
