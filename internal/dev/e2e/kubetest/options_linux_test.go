package kubetest

import (
	"crypto/rand"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

func existingSecretsAreUsed(n *namespace) {
	install := []string{"upgrade", "--install", "fitz", chart, "--set", "image=fitz:1,secrets.tokens=mine,secrets.certificates=mine"}
	n.helmFails("mine does not exist", install...)

	// The layout of deploy/kubernetes/fitz.yaml.
	data := map[string][]byte{"hmac_secret": []byte(rand.Text() + rand.Text() + "\n"), "admin_token": []byte(rand.Text() + rand.Text() + "\n"), "admin_tokens": {}}
	n.createSecret("mine", data)
	n.helmFails("mine lacks the key ca.pem", install...)
	dir, nodes := n.TempDir(), []string{"fitz-0", "fitz-1", "fitz-2"}
	n.must(command(nil, n.images["fitz:1"]["fitzd"], append([]string{"cluster", "certs", dir}, nodes...)...).Run())
	data["ca.pem"] = []byte(read(n, filepath.Join(dir, "ca.pem")))
	for _, node := range nodes {
		for _, extension := range []string{".pem", ".key"} {
			data[node+extension] = []byte(read(n, filepath.Join(dir, node, "node"+extension)))
		}
	}
	n.createSecret("mine", data)
	sameSecrets := n.keepsSecrets("mine")
	notes := n.helm(install...)
	n.awaitRollout(3)
	n.startLoad(n.followNotes(notes))
	sameSecrets()

	n.helmFails("the cluster has 3 nodes", append(install, "--set", "nodes=5")...) // it asks with the admin token
	n.helmFails(`did you mean`, append(install, "--set", "config.limits.conections_max=5")...)
	n.helmFails("killed while it drains", append(install, "--set", "config.limits.drain_grace_ms=30000")...)
}

const webhookToken = "a-token-of-some-length"

const optionalValues = `
image: fitz:1
nodes: 1
httpApi: true
config: {family_map: {acme: 1}, issuers: [shop], audiences: [jobs], limits: {queue_index_bytes_max: 1073741824}}
monitoring: {dashboard: true}
connect:
  enabled: true
  filesSecret: hooks
  ports: [8080]
  endpoints:
    hooks: {kind: webhook, listen: ":8080", token_file: /etc/fitz/files/token, queues: ["queue://acme/hooks/in"]}
`

const definition = "{name: hooks-in, source: {kind: webhook, endpoint: hooks}, queue: queue://acme/hooks/in}"

func optionalPartsWork(n *namespace) {
	values, connector := filepath.Join(n.TempDir(), "values.yaml"), filepath.Join(n.TempDir(), "connector.yaml")
	n.must(os.WriteFile(values, []byte(optionalValues), 0o600))
	n.must(os.WriteFile(connector, []byte(definition), 0o600))
	n.createSecret("hooks", map[string][]byte{"token": []byte(webhookToken)})
	notes := n.helm("install", "fitz", chart, "--values", values)
	n.awaitRollout(1)
	jwt := n.followNotes(notes)

	var runner pod
	await(n, "a ready runner", func() bool {
		for _, runner = range n.pods("connect") {
			break
		}
		return runner.ready()
	})
	_, err := n.exec(runner.Metadata.Name, "fitz-connect", "apply", connector)
	n.must(err)
	n.awaitStatus(http.StatusAccepted, http.MethodPost, "http://fitz-connect:8080/", webhookToken)
	if info, err := n.connect(jwt).Queue().Info(n.Context(), "queue://acme/hooks/in", nil); err != nil || info.Ready != 1 {
		n.Errorf("the webhook's queue has %+v, %v", info, err)
	}

	for _, api := range []string{regexp.MustCompile(`http://fitz:\d+`).FindString(notes), "http://fitz:4180", "http://fitz:4190"} {
		n.awaitStatus(http.StatusOK, http.MethodPost, api+"/v1/queue.info", jwt, `{"route": "queue://acme/hooks/in"}`)
	}

	monitors := render(n, "--values", values, "--set", "monitoring.podMonitor=true")
	n.scrape(monitors, "fitz", n.pods("node")[0], "fitz_ready 1")
	n.scrape(monitors, "fitz-connect", runner, "fitz_connect_running")
}

// scrape asks a pod for its metrics, as a PodMonitor says.
func (n *namespace) scrape(objects []object, name string, p pod, want string) {
	n.Helper()
	var monitor struct {
		Spec struct {
			Selector            struct{ MatchLabels map[string]string }
			PodMetricsEndpoints []struct {
				Port, Path    string
				Authorization struct{ Credentials struct{ Name, Key string } }
			}
		}
	}
	find(n, objects, "PodMonitor", name, &monitor)
	for label, value := range monitor.Spec.Selector.MatchLabels {
		if p.Metadata.Labels[label] != value {
			n.Errorf("the PodMonitor %s does not select %s", name, p.Metadata.Name)
		}
	}
	e := monitor.Spec.PodMetricsEndpoints[0]
	token := n.secrets()[e.Authorization.Credentials.Name].Data[e.Authorization.Credentials.Key]
	if body := n.awaitStatus(http.StatusOK, http.MethodGet, "http://"+n.port(&p, e.Port)+e.Path, string(token)); !strings.Contains(body, want) {
		n.Errorf("the metrics of %s lack %s", p.Metadata.Name, want)
	}
}

func anonymousBrokerServes(n *namespace) {
	notes := n.helm("install", "fitz", chart, "--set", "image=fitz:1,nodes=1,auth=none,httpApi=true")
	if !strings.Contains(notes, "WARNING") {
		n.Errorf("the notes do not warn:\n%s", notes)
	}
	n.awaitRollout(1)
	c, err := fitz.Connect(n.Context(), n.resolve("fitz://fitz:4191"))
	n.must(err)
	defer c.Close()
	n.must(c.KV().Put(n.Context(), keyspace, "key", nil, nil))
}
