package deploy

import (
	"fmt"
	"io"
	"maps"
	"net"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"gopkg.in/yaml.v3"

	"github.com/fitzwire/fitz/broker/cluster/certs"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/envnames"
)

// node loads the configuration of a container of the image, and checks that it is a node whose stop may take grace.
func node(t *testing.T, name string, args []string, env map[string]string, grace time.Duration) *config.Config {
	t.Helper()
	all := environment(t)
	maps.Copy(all, env)
	for variable, value := range env {
		if warnings := envnames.Warnings([]string{variable + "=" + value}); len(warnings) > 0 {
			t.Error(warnings)
		}
	}
	c, action, err := load(args, all)
	if err != nil || action != config.Serve || len(c.Warnings) > 0 || c.Cluster == nil || c.Cluster.Node != name {
		t.Fatalf("%s: %v, %+v", name, err, c)
	}
	if grace <= time.Duration(c.Limits.ClusterDrainCallsMs+c.Limits.DrainGraceMs)*time.Millisecond {
		t.Errorf("%s is killed after %v, while it drains", name, grace)
	}
	if _, action, err := load([]string{healthcheck}, all); err != nil || action != config.Health {
		t.Errorf("%s: healthcheck: %v", name, err)
	}
	return c
}

// expectMembers checks that the list of nodes has exactly these names, each at host(name) and the port that it binds.
func expectMembers(t *testing.T, c *config.Cluster, names []string, host func(string) string) {
	t.Helper()
	bound, port, _ := net.SplitHostPort(c.Listen)
	var want []config.ClusterNode
	for _, name := range names {
		want = append(want, config.ClusterNode{Name: name, Address: net.JoinHostPort(host(name), port)})
	}
	if bound != "" || !slices.Equal(c.Nodes, want) {
		t.Errorf("%s listens at %s and lists %v, want %v", c.Node, c.Listen, c.Nodes, want)
	}
}

// expectInit checks that args found a cluster in dir.
func expectInit(t *testing.T, args []string, env map[string]string, dir string) {
	t.Helper()
	if c, action, err := load(args, env); err != nil || action != config.InitCluster || c.DataDir != dir {
		t.Errorf("%q does not found a cluster in %s: %v", args, dir, err)
	}
}

func TestComposeFileRunsACluster(t *testing.T) {
	text := read(t, "compose/compose.yaml")
	var file struct {
		Services map[string]struct {
			Command, Volumes []string
			Environment      map[string]string
			Grace            time.Duration `yaml:"stop_grace_period"`
		}
	}
	if err := yaml.Unmarshal([]byte(text), &file); err != nil {
		t.Fatal(err)
	}
	names := slices.Sorted(maps.Keys(file.Services))
	found := regexp.MustCompile(`docker compose run --rm (\w+) (.*)`).FindStringSubmatch(text)
	if found == nil || !strings.Contains(text, "fitzd cluster certs certs "+strings.Join(names, " ")+"\n") {
		t.Fatal("the file does not say how to make the certificates and found the cluster")
	}
	for name, s := range file.Services {
		c := node(t, name, s.Command, s.Environment, s.Grace)
		expectMembers(t, c.Cluster, names, func(name string) string { return name })
		expectInit(t, strings.Fields(found[2]), s.Environment, c.DataDir)
		mounted := path.Dir(c.Cluster.TLS.CAFile)
		secrets := path.Dir(c.AdminTokenFile)
		want := []string{name + ":" + path.Dir(c.DataDir), "./certs/" + name + ":" + mounted + ":ro", "./secrets:" + secrets + ":ro"}
		if !slices.Equal(s.Volumes, want) {
			t.Errorf("%s mounts %q, want %q", name, s.Volumes, want)
		}
		if tls := c.Cluster.TLS; tls.CAFile != path.Join(mounted, certs.CAFile) || tls.CertFile != path.Join(mounted, certs.CertFile) ||
			tls.KeyFile != path.Join(mounted, certs.KeyFile) {
			t.Errorf("%s reads %+v", name, tls)
		}
		for _, file := range []string{c.AdminTokenFile, c.AdminTokensFile, c.Auth.HMACSecretFile} {
			if path.Dir(file) != secrets || !strings.Contains(text, " secrets/"+path.Base(file)) {
				t.Errorf("%s has no %s", name, file)
			}
		}
		if path.Dir(c.Auth.HMACSecondSecretFile) != secrets {
			t.Errorf("%s cannot rotate its HMAC secret", name)
		}
	}
}

type probe struct {
	HTTPGet struct{ Path, Port string } `yaml:"httpGet"`
}

// manifest is what the test reads of Kubernetes objects of any kind.
type manifest struct {
	Kind     string
	Metadata struct{ Name string }
	Spec     struct {
		Replicas       int
		ServiceName    string     `yaml:"serviceName"`
		Policy         string     `yaml:"podManagementPolicy"`
		PublishUnready bool       `yaml:"publishNotReadyAddresses"`
		Claims         []manifest `yaml:"volumeClaimTemplates"`
		Template       struct {
			Spec struct {
				Grace   int `yaml:"terminationGracePeriodSeconds"`
				Volumes []struct {
					Claim struct {
						Name string `yaml:"claimName"`
					} `yaml:"persistentVolumeClaim"`
				}
				Containers []struct {
					Args  []string
					Env   []struct{ Name, Value string }
					Ports []struct {
						Name string
						Port int `yaml:"containerPort"`
					}
					Mounts []struct {
						Name string
						Path string `yaml:"mountPath"`
					} `yaml:"volumeMounts"`
					Ready probe `yaml:"readinessProbe"`
					Live  probe `yaml:"livenessProbe"`
				}
			}
		}
	}
}

// manifests returns the objects of the Kubernetes files by kind/name.
func manifests(t *testing.T) map[string]manifest {
	t.Helper()
	all := map[string]manifest{}
	decoder := yaml.NewDecoder(strings.NewReader(read(t, "kubernetes/fitz.yaml") + "---\n" + read(t, "kubernetes/init.yaml")))
	for {
		var m manifest
		if err := decoder.Decode(&m); err == io.EOF {
			return all
		} else if err != nil {
			t.Fatal(err)
		}
		all[m.Kind+"/"+m.Metadata.Name] = m
	}
}

func TestStatefulSetRunsACluster(t *testing.T) {
	all := manifests(t)
	set, job := all["StatefulSet/fitz"].Spec, all["Job/fitz-init"].Spec.Template.Spec
	if set.Policy != "Parallel" || !all["Service/"+set.ServiceName].Spec.PublishUnready {
		t.Fatal("the pods would wait for each other to be ready")
	}
	claim := set.Claims[0].Metadata.Name + "-fitz-0"
	if _, ok := all["PersistentVolumeClaim/"+claim]; !ok || job.Volumes[0].Claim.Name != claim {
		t.Errorf("the job does not found the cluster in %s", claim)
	}
	var pods []string
	for i := range set.Replicas {
		pods = append(pods, fmt.Sprint("fitz-", i))
	}
	container := set.Template.Spec.Containers[0]
	for _, pod := range pods {
		env := map[string]string{}
		for _, v := range container.Env {
			env[v.Name] = strings.ReplaceAll(v.Value, "$(FITZ_NODE)", env["FITZ_NODE"])
			if v.Value == "" { // from metadata.name
				env[v.Name] = pod
			}
		}
		c := node(t, pod, container.Args, env, time.Duration(set.Template.Spec.Grace)*time.Second)
		expectMembers(t, c.Cluster, pods, func(pod string) string { return pod + "." + set.ServiceName })
		expectInit(t, job.Containers[0].Args, environment(t), c.DataDir)
		data, secret := container.Mounts[0], container.Mounts[1]
		if data.Name != set.Claims[0].Metadata.Name || data.Path != path.Dir(c.DataDir) || job.Containers[0].Mounts[0].Path != data.Path {
			t.Errorf("%s is not in the pod's volume", c.DataDir)
		}
		if tls := c.Cluster.TLS; tls.CertFile != path.Join(secret.Path, pod+".pem") || tls.KeyFile != path.Join(secret.Path, pod+".key") {
			t.Errorf("%s reads %+v", pod, tls)
		}
		open := []string{c.Cluster.Listen}
		for _, l := range c.Listeners {
			open = append(open, strings.TrimPrefix(l.Address(), "0.0.0.0"))
		}
		for _, p := range container.Ports {
			if !slices.Contains(open, fmt.Sprint(":", p.Port)) {
				t.Errorf("other pods cannot reach the port %s: %v", p.Name, open)
			}
		}
	}
	if ready, live := container.Ready.HTTPGet, container.Live.HTTPGet; ready.Path != settings.AdminPathReadyz || live.Path != settings.AdminPathLivez ||
		ready.Port != "admin" || live.Port != "admin" {
		t.Errorf("probes %v and %v; on the WebSocket port the leader would answer", ready, live)
	}
}
