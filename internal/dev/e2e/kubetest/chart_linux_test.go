package kubetest

import (
	"bytes"
	"encoding/base64"
	"maps"
	"net/http"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

// TestChart has one subtest for each namespace, so that they share a control plane.
func TestChart(t *testing.T) {
	kubernetesProgram(t, "helm") // so that a skip comes before the builds
	fitzd := build(t, "broker/cmd/fitzd")
	today := image{"": fitzd, "fitzd": fitzd, "fitz": build(t, "tools/cmd/fitz")}
	self, err := os.Executable()
	must(t, err)
	images := map[string]image{"fitz:1": today, "fitz:2": today, "mail-worker": {"": self}}
	if !testing.Short() {
		today["fitz-connect"] = goBuild(t, "tools/connect", "./cmd/fitz-connect")
		next := buildNextFormat(t)
		images["fitz:next"] = image{"": next, "fitzd": next, "fitz": today["fitz"]}
	}
	plane := startControlPlane(t)
	for _, c := range []struct {
		namespace string
		long      bool
		run       func(*namespace)
	}{
		{"cluster", false, clusterOutlastsUpgradeLostVolumeAndReinstall},
		{"default", false, singleBrokerRollsBackAndScalesWorkers},
		{"argo", true, repeatedSyncsChangeNothing},
		{"format", true, rollbackStopsAtADataFormat},
		{"resize", true, clusterGrowsAndShrinksByTheStepsOfItsError},
		{"down", true, upgradeKeepsTheMajorityWhileANodeIsDown},
		{"grow-tls", true, clusterGrowsAfterTurningTLSOn},
		{"grow-partition", true, clusterGrowsAfterAPartitionedUpdate},
		{"secrets", true, existingSecretsAreUsed},
		{"options", true, optionalPartsWork},
		{"tls", true, clientsUseTLS},
		{"open", true, anonymousBrokerServes},
	} {
		t.Run(c.namespace, func(t *testing.T) {
			if c.long {
				onlyInFull(t)
			}
			t.Parallel()
			c.run(newNamespace(t, plane, c.namespace, images))
		})
	}
}

// keepsSecrets returns a function that checks that no Secret has been added, written or removed since.
func (n *namespace) keepsSecrets(names ...string) (check func()) {
	n.Helper()
	before := n.secrets()
	if got := slices.Sorted(maps.Keys(before)); !slices.Equal(got, names) {
		n.Fatalf("the Secrets are %v, want %v", got, names)
	}
	return func() {
		n.Helper()
		if !reflect.DeepEqual(n.secrets(), before) {
			n.Fatal("the Secrets have changed")
		}
	}
}

// awaitCluster waits until the cluster has exactly that many nodes, which all vote. It checks that only one cluster
// was ever founded.
func (n *namespace) awaitCluster(count int) (c adminapi.Cluster) {
	n.Helper()
	await(n, "all nodes to vote", func() bool {
		c = n.cluster()
		return len(c.Nodes) == count && !slices.ContainsFunc(c.Nodes, func(node adminapi.ClusterNode) bool {
			return !node.Reachable || node.Role != adminapi.ClusterNodeRoleLeader && node.Role != adminapi.ClusterNodeRoleVoter
		})
	})
	if founded := strings.Count(strings.Join(n.logsOf("fitz-"), ""), "cluster founded"); founded != 1 {
		n.Fatalf("%d clusters were founded", founded)
	}
	return c
}

// expectNoSecretShown checks the notes, the release's manifest and the pods' logs, and that no node has the CA's key.
func (n *namespace) expectNoSecretShown() {
	n.Helper()
	shown, secrets := n.helm("get", "all", "fitz")+strings.Join(n.logsOf("fitz-"), ""), n.secrets()
	for name, s := range secrets {
		for key, value := range s.Data {
			if strings.Contains(shown, string(value)) || strings.Contains(shown, base64.StdEncoding.EncodeToString(value)) {
				n.Errorf("the key %s of %s is shown", key, name)
			}
		}
	}
	for _, v := range n.pods("node")[0].Spec.Volumes {
		if v.Projected != nil {
			n.Error("a node has a service account's token")
		}
		if v.Secret == nil {
			continue
		}
		for key, value := range secrets[v.Secret.SecretName].Data {
			if bytes.Contains(value, secrets["fitz-ca"].Data["ca.key"]) {
				n.Errorf("a node mounts the CA's key as %s", key)
			}
		}
	}
}

func (n *namespace) uninstall() {
	n.Helper()
	n.helm("uninstall", "fitz")
	await(n, "the pods to go", func() bool { return len(n.pods("node")) == 0 })
}

func clusterOutlastsUpgradeLostVolumeAndReinstall(n *namespace) {
	notes := n.helm("install", "fitz", chart, "--set", "image=fitz:1")
	n.awaitRollout(3)
	id, sameSecrets := n.awaitCluster(3).ID, n.keepsSecrets("fitz-ca", "fitz-certificates", "fitz-tokens")
	load := n.startLoad(n.followNotes(notes))
	unchanged := func() {
		n.Helper()
		n.awaitRollout(3)
		if got := n.awaitCluster(3).ID; got != id {
			n.Fatalf("the cluster is %s, and was %s", got, id)
		}
		load.check()
		sameSecrets()
	}
	n.expectNoSecretShown()
	await(n, "a budget of one disruption", func() bool {
		var budget struct {
			Status struct{ DisruptionsAllowed, ExpectedPods int }
		}
		n.get("PodDisruptionBudget", "fitz", &budget)
		return budget.Status.DisruptionsAllowed == 1 && budget.Status.ExpectedPods == 3
	})

	n.helmFails("the number of nodes cannot change in one step", "upgrade", "fitz", chart, "--set", "image=fitz:1,nodes=5")
	n.helm("upgrade", "fitz", chart, "--set", "image=fitz:2")
	unchanged()

	lost := n.awaitCluster(3).Nodes[0].ID
	n.remove("PersistentVolumeClaim", "data-fitz-0") // the founder's
	n.replacePod("fitz-0")
	unchanged()
	if n.awaitCluster(3).Nodes[0].ID == lost {
		n.Fatal("the node still has its volume")
	}

	n.uninstall()
	sameSecrets()
	n.helm("install", "fitz", chart, "--set", "image=fitz:2")
	unchanged()
}

func (n *namespace) installSingle() (notes string) {
	n.Helper()
	notes = n.helm("install", "fitz", chart, "--set", "image=fitz:1,nodes=1")
	n.awaitRollout(1)
	return notes
}

func singleBrokerRollsBackAndScalesWorkers(n *namespace) {
	notes := n.installSingle()
	sameSecrets, jwt := n.keepsSecrets("fitz-tokens"), n.followNotes(notes)
	load := n.startLoad(jwt)
	if c, err := fitz.Connect(n.Context(), n.resolve("fitz://fitz:4191")); err == nil {
		c.Close()
		n.Fatal("a client without a JWT is admitted")
	}

	n.helm("upgrade", "fitz", chart, "--set", "image=fitz:2,nodes=1,config.limits.connections_max=2000")
	n.awaitRollout(1)
	n.helm("rollback", "fitz")
	n.awaitRollout(1)
	if image, hooks := n.pods("node")[0].Spec.Containers[0].Image, n.logsOf("fitz-prepare"); image != "fitz:1" || len(hooks) != 3 {
		n.Fatalf("after the rollback the image is %s, and the hooks were %q", image, hooks)
	}
	load.check()
	sameSecrets()

	n.followRecipe(jwt)
}

func rollbackStopsAtADataFormat(n *namespace) {
	const because = "a rollback cannot cross a data format"
	for _, c := range []struct {
		value string
		nodes int
	}{{"nodes=3", 3}, {"nodes=1", 1}} {
		notes := n.helm("install", "fitz", chart, "--set", "image=fitz:1,"+c.value)
		n.awaitRollout(c.nodes)
		client := n.connect(n.followNotes(notes))
		n.helm("upgrade", "fitz", chart, "--set", "image=fitz:2,"+c.value)
		n.awaitRollout(c.nodes)
		n.helm("rollback", "fitz")
		n.awaitRollout(c.nodes)

		n.helm("upgrade", "fitz", chart, "--set", "image=fitz:next,"+c.value)
		n.awaitRollout(c.nodes)
		await(n, "the new format", func() bool {
			view := n.cluster()
			return c.nodes == 1 || view.Format > 0 && view.Format == view.Nodes[0].Format
		})
		n.helmFails(because, "rollback", "fitz")
		n.helm("rollback", "fitz", "4") // the deployed revision, as the error says
		n.helmFails(because, "upgrade", "fitz", chart, "--set", "image=fitz:1,"+c.value)
		await(n, "a write", func() bool { return client.KV().Put(n.Context(), keyspace, "key", nil, nil) == nil })

		n.uninstall()
		n.helmFails("Install a second release", "install", "fitz", chart, "--set", "image=fitz:next",
			"--set", map[int]string{1: "nodes=3", 3: "nodes=1"}[c.nodes])
		n.helm("uninstall", "fitz")
		n.removeClaims("data-fitz-0", "data-fitz-1", "data-fitz-2")
	}
}

func (n *namespace) removeClaims(names ...string) {
	n.Helper()
	for _, name := range names {
		n.remove("PersistentVolumeClaim", name)
		await(n, name+" to go", func() bool {
			return hasStatus(n.do(n.Context(), http.MethodGet, n.path("PersistentVolumeClaim", name), nil, nil), http.StatusNotFound)
		})
	}
}

func clusterGrowsAndShrinksByTheStepsOfItsError(n *namespace) {
	notes := n.helm("install", "fitz", chart, "--set", "image=fitz:1")
	n.awaitRollout(3)
	id, sameSecrets := n.awaitCluster(3).ID, n.keepsSecrets("fitz-ca", "fitz-certificates", "fitz-tokens")
	load := n.startLoad(n.followNotes(notes))
	for _, c := range []struct {
		value string
		nodes int
	}{{"nodes=5", 5}, {"nodes=3", 3}} {
		upgrade := []string{"upgrade", "fitz", chart, "--set", "image=fitz:1," + c.value}
		n.helmFails("Upgrade with "+c.value+" and resizing=true", upgrade...)
		n.helm(append(upgrade, "--set", "resizing=true")...)
		n.helmFails("the number of nodes cannot change", upgrade...) // too early
		for _, name := range []string{"fitz-0", "fitz-1", "fitz-2"} {
			n.replacePod(name)
		}
		n.awaitCluster(c.nodes)
		n.helm(upgrade...)
		n.awaitRollout(c.nodes)
		if got := n.awaitCluster(c.nodes).ID; got != id {
			n.Fatalf("the cluster is %s, and was %s", got, id)
		}
		load.check()
		sameSecrets()
	}
	n.uninstall()
	n.helmFails("data-fitz-3 and data-fitz-4 are left over", "install", "fitz", chart, "--set", "image=fitz:1")
	n.removeClaims("data-fitz-3", "data-fitz-4")
	n.helm("upgrade", "--install", "fitz", chart, "--set", "image=fitz:1")
	load.check()
}
