package kubernetes

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/settings"
)

const podsPath, appsPath = "/api/v1/namespaces/shop/pods/", "/apis/apps/v1/namespaces/shop/"

func (w *world) serveWorkload(out http.ResponseWriter, r *http.Request) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if r.Method == http.MethodPatch {
		patch, _ := io.ReadAll(r.Body) // the test compares it
		w.patches = append(w.patches, string(patch))
	}
	if w.workload[r.URL.Path] == nil {
		out.WriteHeader(http.StatusNotFound)
	}
	_ = json.NewEncoder(out).Encode(w.workload[r.URL.Path])
}

// resized is a template that lists five nodes for a cluster of three, and three for a cluster of five.
const resized = "r"

// rollout is a cluster that is about to get the template target. Each template is a letter.
type rollout struct {
	// pods has a word for each: its template, and then - if it is down, ? if it is down and still counts as ready,
	// ~ if it votes and is not ready, or ! and the template for which it allows an outage. A missing pod is _.
	pods string
	// previous and current are the StatefulSet's templates. Without current there is no StatefulSet.
	previous, current, target string
	strategy                  string // JSON
	silent                    bool   // no node answers
}

func (c rollout) world(t *testing.T) (w *world, nodes int) {
	w = newWorld(t)
	words := strings.Fields(c.pods)
	w.accepts(len(words))
	w.env["FITZ_CHART_TEMPLATE"] = c.target
	cluster, voting := adminapi.Cluster{Format: today}, 0
	for ordinal, word := range words {
		name, votes := fmt.Sprint("fitz-", ordinal), !strings.ContainsAny(word, "-?_")
		w.addClaims(modeCluster, ordinal)
		cluster.Nodes = append(cluster.Nodes, adminapi.ClusterNode{Name: name, Role: adminapi.ClusterNodeRoleVoter, Reachable: votes})
		if votes {
			voting++
		}
		_, allowed, _ := strings.Cut(word, "!")
		p := pod{Metadata: metadata{Name: name, Namespace: "shop", Annotations: map[string]string{
			templateAnnotation: word[:1], outageAnnotation: allowed,
		}}}
		if !strings.ContainsAny(word, "-~") {
			p.Status.Conditions = []condition{{"Ready", "True"}}
		}
		if word != "_" {
			w.workload[podsPath+name] = p
		}
	}
	cluster.Quorum = voting > len(words)/2
	if !c.silent {
		w.addNode(keyViewerToken, settings.AdminPathCluster, cluster)
	}
	listed := len(words)
	if c.current == resized {
		listed = small + large - listed
	}
	template := `"template": {"metadata": {"annotations": {"fitz/template": %q}}, "spec": {"containers": [{"env": [
		{"name": "FITZ_CLUSTER_NODES", "value": "` + strings.Repeat("node=address,", listed) + `"}]}]}}`
	if c.current != "" {
		w.workload[appsPath+"statefulsets/fitz"] = json.RawMessage(fmt.Sprintf(
			`{"spec": {`+template+`, "updateStrategy": {%s}}, "status": {"currentRevision": %q, "updateRevision": %[1]q}}`,
			c.current, c.strategy, c.previous))
		w.workload[appsPath+"controllerrevisions/"+c.previous] = json.RawMessage(fmt.Sprintf(`{"data": {"spec": {`+template+`}}}`, c.previous))
	}
	return w, len(words)
}

func TestUpgradeMustKeepTheMajority(t *testing.T) {
	const onDelete, partition = `"type": "OnDelete"`, `"rollingUpdate": {"partition": 2}`
	for name, c := range map[string]struct {
		rollout
		want string // in the error
	}{
		"all are ready":                   {rollout{"a a a", "a", "a", "b", "", false}, ""},
		"the first is down":               {rollout{"a- a a", "a", "a", "b", "", false}, "restart fitz-2 without waiting for fitz-0."},
		"the second is missing":           {rollout{"a _ a", "a", "a", "b", "", false}, "shop annotate --overwrite pod fitz-2 fitz/allow-outage=b\n"},
		"the last is down, and first":     {rollout{"a a a-", "a", "a", "b", "", false}, ""},
		"readiness lags":                  {rollout{"a? a a", "a", "a", "b", "", false}, "for fitz-0."},
		"a voter is not ready":            {rollout{"a~ a a", "a", "a", "b", "", false}, "for fitz-0."},
		"the majority needs that voter":   {rollout{"a- a a~", "a", "a", "b", "", false}, "for fitz-0."},
		"only readiness tells":            {rollout{"a- a a", "a", "a", "b", "", true}, "for fitz-0."},
		"the pods are orphans":            {rollout{"a- a a", "", "", "b", "", false}, "for fitz-0."},
		"the majority is already lost":    {rollout{"a- a- a~", "a", "a", "b", "", false}, ""},
		"nothing changes":                 {rollout{"a- a a", "a", "a", "a", "", false}, ""},
		"the rollout has already begun":   {rollout{"a- a b", "a", "b", "b", "", false}, ""},
		"the outage is allowed":           {rollout{"a- a a!b", "a", "a", "b", "", false}, ""},
		"another template was allowed":    {rollout{"a- a a!c", "a", "a", "b", "", false}, "allow-outage=b"},
		"true allows nothing":             {rollout{"a- a a!true", "a", "a", "b", "", false}, "allow-outage=b"},
		"another pod allows it":           {rollout{"a- a!b a", "a", "a", "b", "", false}, "pod fitz-2"},
		"one of five is down":             {rollout{"a- a a a a", "a", "a", "b", "", false}, ""},
		"two of five are down":            {rollout{"a- a a- a a", "a", "a", "b", "", false}, "fitz-4 without waiting for fitz-0 and fitz-2."},
		"the last of five returns first":  {rollout{"a- a a a a-", "a", "a", "b", "", false}, ""},
		"a fix for the last":              {rollout{"a a b-", "a", "b", "c", "", false}, ""},
		"a rollback from the second":      {rollout{"a b- b", "a", "b", "a", "", false}, ""},
		"a rollback from the first":       {rollout{"b- b b", "a", "b", "a", "", false}, ""},
		"a rollback that repairs nothing": {rollout{"a- a b", "a", "b", "a", "", false}, "for fitz-0."},
		"an upgrade during another":       {rollout{"a b- b", "a", "b", "c", "", false}, "for fitz-1."},
		"manual restarts end too early":   {rollout{"b- a a", "a", "b", "b", onDelete, false}, "for fitz-0."},
		"manual restarts have repaired":   {rollout{"b a a", "a", "b", "b", onDelete, false}, ""},
		"the next restart is the second":  {rollout{"a- a b", "a", "b", "b", onDelete, false}, "restart fitz-1"},
		"a partition holds the second":    {rollout{"a- a b", "a", "a", "b", partition, false}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			w, nodes := c.world(t)
			if c.want == "" {
				w.accepts(nodes)
				return
			}
			w.rejects(ErrMajority, c.want, nodes)
			w.env["FITZ_CHART_MANUAL_RESTARTS"] = "true"
			w.accepts(nodes)
		})
	}
}

func TestErrorSaysWhichRevisionToRollBackTo(t *testing.T) {
	w, nodes := rollout{pods: "a- a a", previous: "a", current: "a", target: "b"}.world(t)
	w.rejects(ErrMajority, "helm rollback RELEASE REVISION", nodes)
	w.rejects(ErrMajority, "roll back to a revision from before step 1", nodes)
}

func TestResizeBeginsOnlyWhileAllNodesAreReady(t *testing.T) {
	const onDelete = `"type": "OnDelete"`
	for name, c := range map[string]struct {
		rollout
		nodes int
		want  string // in the error
	}{
		"all are ready":                {rollout{"a a a", "a", "a", "r", "", false}, 5, ""},
		"all five are ready":           {rollout{"a a a a a", "a", "a", "r", "", false}, 3, ""},
		"the last is down":             {rollout{"a a a-", "a", "a", "r", "", false}, 5, "Not ready: fitz-2."},
		"the first is missing":         {rollout{"_ a a", "a", "a", "r", "", false}, 5, "pod fitz-1 fitz/allow-outage=r"},
		"readiness lags":               {rollout{"a a? a", "a", "a", "r", "", false}, 5, "with nodes=3 and resizing=false"},
		"the pods are orphans":         {rollout{"a a a-", "", "", "r", "", false}, 5, "Not ready: fitz-2."},
		"those that leave are down":    {rollout{"a a a a- a-", "a", "a", "r", "", false}, 3, "Not ready: fitz-3 and fitz-4."},
		"a repair is unfinished":       {rollout{"a a- a a a", "a", "b", "r", onDelete, false}, 3, "Not ready: fitz-1."},
		"the outage is allowed":        {rollout{"a!r a a a a-", "a", "a", "r", "", false}, 3, ""},
		"another template was allowed": {rollout{"a!b a a-", "a", "a", "r", "", false}, 5, "allow-outage=r"},
		"a repair while it grows":      {rollout{"r- a a", "a", resized, "s", onDelete, false}, 5, ""},
		"a repair while it shrinks":    {rollout{"r- a a a a", "a", resized, "s", onDelete, false}, 3, ""},
		"a repair after it has grown":  {rollout{"r r r r r-", "a", "b", "s", onDelete, false}, 5, ""},
		"the resize is reverted":       {rollout{"r- a a", "a", resized, "a", onDelete, false}, 3, ""},
	} {
		t.Run(name, func(t *testing.T) {
			w, _ := c.world(t)
			w.env["FITZ_CHART_MANUAL_RESTARTS"] = "true"
			if c.want == "" {
				w.accepts(c.nodes, "--resizing")
			} else {
				w.rejects(ErrResizeWhileDown, c.want, c.nodes, "--resizing")
			}
		})
	}
}

func TestResizeEndsWhileANodeIsDown(t *testing.T) {
	for _, pods := range []string{"b- b b", "b- b b b b"} {
		w, nodes := rollout{pods: pods, previous: "a", current: "b", target: "b", strategy: `"type": "OnDelete"`}.world(t)
		w.accepts(nodes)
	}
}

func TestRevisionThatRestartsNoNodeSaysSo(t *testing.T) {
	w, nodes := rollout{pods: "b b b", previous: "b", current: "b", target: "b"}.world(t)
	if out := w.accepts(nodes); strings.Contains(out, "No node restarts") {
		t.Error(out)
	}
	w.env["FITZ_CHART_MANUAL_RESTARTS"] = "true"
	if out := w.accepts(nodes); !strings.Contains(out, "this revision has manualRestarts=true") {
		t.Error(out)
	}
	if out := w.accepts(nodes, "--resizing"); !strings.Contains(out, "this revision has resizing=true") {
		t.Error(out)
	}
}

func TestManualRestartsRemoveAPartitionThatIsLeftOver(t *testing.T) {
	cluster := rollout{pods: "a a a", previous: "a", current: "a", target: "b", strategy: `"rollingUpdate": {"partition": 0}`}
	w, _ := cluster.world(t)
	w.accepts(3)
	w.env["FITZ_CHART_MANUAL_RESTARTS"] = "true"
	w.accepts(3)
	if len(w.patches) != 1 || !strings.Contains(w.patches[0], `"rollingUpdate":null`) {
		t.Errorf("the patches are %q", w.patches)
	}

	cluster.strategy = `"rollingUpdate": {"partition": 2}`
	w, _ = cluster.world(t)
	w.env["FITZ_CHART_MANUAL_RESTARTS"] = "true"
	w.rejects(ErrPartition, "its partition is 2", 3)
	if w.patches != nil {
		t.Errorf("the patches are %q", w.patches)
	}
}
