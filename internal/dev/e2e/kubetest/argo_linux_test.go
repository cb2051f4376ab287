package kubetest

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"strings"
)

// sync does what Argo CD does with a chart: it renders without the cluster, recreates the hooks in the order of their
// weights, waits for the Job, and applies the rest.
func (n *namespace) sync(values string) {
	n.Helper()
	annotations := func(o object) map[string]string {
		var parsed struct{ Metadata metadata }
		decode(n, o, &parsed)
		return parsed.Metadata.Annotations
	}
	weight := func(o object) int {
		number, _ := strconv.Atoi(annotations(o)["helm.sh/hook-weight"]) // 0 without one
		return number
	}
	isHook := func(o object) bool { return strings.Contains(annotations(o)["helm.sh/hook"], "pre-install") }
	objects := render(n, "--namespace", n.name, "--set", values)
	slices.SortStableFunc(objects, func(a, b object) int { return cmp.Compare(weight(a), weight(b)) })
	for _, o := range objects {
		if isHook(o) {
			n.remove(o["kind"].(string), nameOf(o))
			n.apply(o)
		}
	}
	await(n, "the hook", func() bool {
		var job struct {
			Status struct{ Succeeded, Failed int }
		}
		if n.get("Job", "fitz-prepare", &job); job.Status.Failed > 0 {
			n.Fatal("the hook has failed")
		}
		return job.Status.Succeeded > 0
	})
	for _, o := range slices.DeleteFunc(objects, isHook) {
		n.apply(o)
	}
}

// hookMay asks the API server whether the hook's service account may do something to a Secret.
func (n *namespace) hookMay(verb, name string) bool {
	n.Helper()
	var review struct{ Status struct{ Allowed bool } }
	n.must(n.do(n.Context(), http.MethodPost, "/apis/authorization.k8s.io/v1/subjectaccessreviews", object{"spec": object{
		"user":               "system:serviceaccount:" + n.name + ":fitz-prepare",
		"resourceAttributes": object{"namespace": n.name, "resource": "secrets", "verb": verb, "name": name},
	}}, &review))
	return review.Status.Allowed
}

func repeatedSyncsChangeNothing(n *namespace) {
	const values = "image=fitz:1,nodes=5"
	n.sync(values)
	n.awaitRollout(5)
	id, sameSecrets := n.awaitCluster(5).ID, n.keepsSecrets("fitz-ca", "fitz-certificates", "fitz-tokens")
	if !n.hookMay("get", "fitz-tokens") || n.hookMay("get", "other") {
		n.Error("the hook must read the release's Secrets, and no others")
	}
	for _, verb := range []string{"update", "patch", "delete", "list"} {
		if n.hookMay(verb, "fitz-tokens") {
			n.Errorf("the hook may %s a Secret", verb)
		}
	}
	n.sync(values)
	n.remove("PersistentVolumeClaim", "data-fitz-0")
	n.remove("Pod", "fitz-0")
	n.sync(values) // while the founder has no volume
	n.awaitRollout(5)
	var set struct{ Metadata metadata }
	if n.get("StatefulSet", "fitz", &set); set.Metadata.Generation != 1 || n.awaitCluster(5).ID != id {
		n.Errorf("the syncs have changed the StatefulSet or the cluster: generation %d", set.Metadata.Generation)
	}
	sameSecrets()
}
