package kubetest

import (
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

const tlsValues = "secrets.files=fitz-tls,config.tls_cert=/etc/fitz/files/tls.crt,config.tls_key=/etc/fitz/files/tls.key"

// createTLSSecret returns the pin of the new certificate.
func (n *namespace) createTLSSecret() (pin string) {
	n.Helper()
	files := filepath.Join(n.TempDir(), "tls")
	out, err := command(nil, n.images["fitz:1"]["fitzd"], "key", "new", files).Output()
	n.must(err)
	n.createSecret("fitz-tls", map[string][]byte{"tls.crt": []byte(read(n, files+".pem")), "tls.key": []byte(read(n, files+".key"))})
	return string(regexp.MustCompile(`sha256:[0-9a-f]+`).Find(out))
}

func (n *namespace) writeWithTLS(pin, jwt string) {
	n.Helper()
	await(n, "a write with TLS", func() bool { // a cluster may be between two leaders
		c, err := fitz.Connect(n.Context(), fmt.Sprintf("fitzs://%s@%s", pin, n.resolve("fitz:4191")), fitz.WithToken(jwt))
		if err != nil {
			return false
		}
		defer c.Close()
		return c.KV().Put(n.Context(), keyspace, "key", nil, nil) == nil
	})
}

func clientsUseTLS(n *namespace) {
	pin, jwt := n.createTLSSecret(), n.followNotes(n.installSingle())
	if notes := n.helm(change(tlsValues)...); !strings.Contains(notes, "fitzs://fitz:4191") {
		n.Errorf("the notes name no TLS address:\n%s", notes)
	}
	n.awaitRollout(1)
	n.writeWithTLS(pin, jwt)
}

func clusterGrowsAfterTurningTLSOn(n *namespace) {
	pin, jwt := n.createTLSSecret(), n.followNotes(n.installCluster())
	n.helm(change(tlsValues + ",manualRestarts=true")...)
	n.replacePod("fitz-2")
	n.handOver("fitz-2")
	n.helm(change("manualRestarts=false")...)
	n.growToFive()
	n.writeWithTLS(pin, jwt)
}

// A partition that kubectl has set stays in the StatefulSet, also as 0.
func clusterGrowsAfterAPartitionedUpdate(n *namespace) {
	partition := func(ordinal int) {
		strategy := object{"rollingUpdate": object{"partition": ordinal}}
		n.must(n.do(n.Context(), http.MethodPatch, n.path("StatefulSet", "fitz"), object{"spec": object{"updateStrategy": strategy}}, nil))
	}
	pin, jwt := n.createTLSSecret(), n.followNotes(n.installCluster())
	partition(2)
	n.helm(change(tlsValues)...)
	await(n, "fitz-2 with TLS", func() bool {
		return slices.ContainsFunc(n.pods("node"), func(p pod) bool {
			return p.ready() && strings.Contains(p.Metadata.Annotations["fitz/config"], "tls_cert")
		})
	})
	n.handOver("fitz-2")
	n.helmFails("its partition is 2", change("nodes=5,resizing=true")...)
	partition(0)
	n.growToFive()
	n.writeWithTLS(pin, jwt)
}

// handOver returns when a node leads, and all three are ready again.
func (n *namespace) handOver(node string) {
	n.Helper()
	await(n, node+" to lead", func() bool {
		if n.cluster().Leader == node {
			return true
		}
		_, err := n.exec(node, "fitz", "cluster", "handover", node)
		return err == nil
	})
	n.awaitCluster(3)
	await(n, "ready nodes", func() bool { return !slices.ContainsFunc(n.pods("node"), func(p pod) bool { return !p.ready() }) })
}

func (n *namespace) growToFive() {
	n.Helper()
	n.awaitRollout(3)
	n.awaitCluster(3)
	n.helm(change("nodes=5,resizing=true")...)
	for _, name := range []string{"fitz-0", "fitz-1", "fitz-2"} {
		n.replacePod(name)
	}
	n.awaitCluster(5)
	n.helm(change("resizing=false")...)
	n.awaitRollout(5)
}
