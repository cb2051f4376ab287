package kubetest

import (
	"encoding/json"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// change returns the arguments of an upgrade that keeps the other values.
func change(values string) []string {
	return []string{"upgrade", "fitz", chart, "--reuse-values", "--set", values}
}

func (n *namespace) installCluster() (notes string) {
	n.Helper()
	notes = n.helm("install", "fitz", chart, "--set", "image=fitz:1")
	n.awaitRollout(3)
	return notes
}

// awaitPending waits until a pod has the image with which it does not start.
func (n *namespace) awaitPending(name string) {
	n.Helper()
	image, _ := n.broken.Load(name)
	await(n, name+" to be down", func() bool {
		return slices.ContainsFunc(n.pods("node"), func(p pod) bool {
			return p.Metadata.Name == name && p.Spec.Containers[0].Image == image && p.Metadata.DeletionTimestamp == "" && !p.ready()
		})
	})
}

// breakNode stops a node, which then starts only with another image.
func (n *namespace) breakNode(name, image string) {
	n.Helper()
	n.broken.Store(name, image)
	n.remove("Pod", name)
	n.awaitPending(name)
}

// revision returns the number of the release's last revision.
func (n *namespace) revision() string {
	n.Helper()
	var status struct{ Version int }
	n.must(json.Unmarshal([]byte(n.helm("status", "fitz", "--output", "json")), &status))
	return strconv.Itoa(status.Version)
}

// allowOutage annotates the pod as an error says.
func (n *namespace) allowOutage(message string) {
	n.Helper()
	found := regexp.MustCompile(`annotate --overwrite pod (\S+) (\S+)=(\w+)`).FindStringSubmatch(message)
	if found == nil {
		n.Fatalf("the error has no command:\n%s", message)
	}
	patch := object{"metadata": object{"annotations": object{found[2]: found[3]}}}
	n.must(n.do(n.Context(), http.MethodPatch, n.path("Pod", found[1]), patch, nil))
}

func upgradeKeepsTheMajorityWhileANodeIsDown(n *namespace) {
	const because = "Kubernetes would restart fitz-2 without waiting for fitz-0"
	load := n.startLoad(n.followNotes(n.installCluster()))
	repaired := func() {
		n.Helper()
		n.awaitRollout(3)
		n.awaitCluster(3)
		n.broken.Clear()
		load.check()
	}

	n.breakNode("fitz-0", "fitz:1")
	load.check()
	n.helmFails(because, change("image=fitz:2")...)
	n.helmFails("a resize cannot begin while a node is down", change("nodes=5,resizing=true")...)
	n.helm(change("service.annotations.a=b")...) // it restarts nothing
	// The steps of the error.
	n.helm(change("image=fitz:2,manualRestarts=true")...)
	manual := n.revision()
	n.helmFails(because, change("manualRestarts=false")...) // too early
	load.check()
	n.replacePod("fitz-0")
	n.awaitCluster(3)
	n.helm(change("manualRestarts=false")...)
	repaired()

	// A rollback to the revision of the first step says that it restarts no node.
	out, errs, err := runHelm(n, n.kubeconfig, "rollback", "fitz", manual, "--namespace", n.name)
	if err != nil || !strings.Contains(out+errs, "this revision has manualRestarts=true") {
		n.Fatalf("the rollback: %v\n%s%s", err, out, errs)
	}
	n.helm(change("manualRestarts=false")...)

	// An upgrade that gets stuck after its first node can be rolled back.
	n.broken.Store("fitz-1", "fitz:1")
	n.helm(change("image=fitz:1")...)
	stuck := n.revision()
	n.awaitPending("fitz-1")
	load.check()
	n.helm("rollback", "fitz")
	repaired()

	n.breakNode("fitz-0", "fitz:2")
	load.check()
	other := n.helmFails(because, change("memory=3Gi")...)
	n.allowOutage(other) // it allows no other template
	n.allowOutage(n.helmFails(because, "rollback", "fitz", stuck))
	n.helm("rollback", "fitz", stuck)
	repaired()
}
