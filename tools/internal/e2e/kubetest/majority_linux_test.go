package kubetest

import (
	"net/http"
	"slices"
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
	n.helm(change("service.annotations.a=b")...) // it restarts nothing
	// The steps of the error.
	n.helm(change("image=fitz:2,manualRestarts=true")...)
	n.helmFails(because, change("manualRestarts=false")...) // too early
	load.check()
	n.replacePod("fitz-0")
	n.awaitCluster(3)
	n.helm(change("manualRestarts=false")...)
	repaired()

	// An upgrade that gets stuck after its first node can be rolled back.
	n.broken.Store("fitz-1", "fitz:1")
	n.helm(change("image=fitz:1")...)
	n.awaitPending("fitz-1")
	load.check()
	n.helm("rollback", "fitz")
	repaired()

	n.breakNode("fitz-0", "fitz:2")
	load.check()
	n.helmFails("annotate pod fitz-2 fitz/allow-outage=true", change("image=fitz:1")...)
	allow := object{"metadata": object{"annotations": object{"fitz/allow-outage": "true"}}}
	n.must(n.do(n.Context(), http.MethodPatch, n.path("Pod", "fitz-2"), allow, nil))
	n.helm(change("image=fitz:1")...)
	repaired()
}
