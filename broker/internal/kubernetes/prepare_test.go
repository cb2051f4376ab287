package kubernetes

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/golang-jwt/jwt/v5"
	"go.uber.org/goleak"

	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/settings"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// world is a namespace of a fake API server, which cannot update a Secret, and the nodes that run in it.
type world struct {
	*testing.T
	env   map[string]string
	flags []string

	mu           sync.Mutex
	objects      map[string]object // by resource/name
	workload     map[string]any    // the pods and the objects of the group apps, by path
	patches      []string
	beforeCreate func(name string) (status int)
}

func newWorld(t *testing.T) *world {
	w := &world{T: t, objects: map[string]object{}, workload: map[string]any{}}
	mux := http.NewServeMux()
	mux.Handle("/", http.StripPrefix("/api/v1/namespaces/shop/", w))
	mux.HandleFunc(podsPath, w.serveWorkload)
	mux.HandleFunc(appsPath, w.serveWorkload)
	server := httptest.NewTLSServer(mux)
	t.Cleanup(server.Close)
	dir := t.TempDir()
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	for name, content := range map[string][]byte{"token": []byte("account"), "ca.crt": ca, "namespace": []byte("shop")} {
		w.must(os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
	host, port, _ := net.SplitHostPort(server.Listener.Addr().String())
	w.env = map[string]string{"KUBERNETES_SERVICE_HOST": host, "KUBERNETES_SERVICE_PORT": port}
	w.flags = strings.Fields("kubernetes prepare fitz --auth token --family acme=1 --hmac-secret-file hmac_secret --admin-token-file admin_token")
	w.flags = append(w.flags, "--service-account-dir", dir)
	return w
}

func (w *world) ServeHTTP(out http.ResponseWriter, r *http.Request) {
	w.mu.Lock()
	defer w.mu.Unlock()
	o, found := w.objects[r.URL.Path]
	switch {
	case r.Header.Get("Authorization") != "Bearer account":
		out.WriteHeader(http.StatusUnauthorized)
	case r.Method == http.MethodPost && json.NewDecoder(r.Body).Decode(&o) == nil:
		if w.beforeCreate != nil {
			if status := w.beforeCreate(o.Metadata.Name); status != 0 {
				http.Error(out, `{"message": "as the test wants"}`, status)
				return
			}
		}
		if _, exists := w.objects["secrets/"+o.Metadata.Name]; exists {
			out.WriteHeader(http.StatusConflict)
			return
		}
		w.objects["secrets/"+o.Metadata.Name] = o
	case r.Method != http.MethodGet:
		w.Errorf("%s %s", r.Method, r.URL)
	case !found:
		out.WriteHeader(http.StatusNotFound)
	}
	_ = json.NewEncoder(out).Encode(o)
}

func (w *world) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

// prepare runs the command for a release with that many nodes.
func (w *world) prepare(nodes int, flags ...string) (string, error) {
	w.Helper()
	flags = slices.Concat(w.flags, flags)
	if nodes > 1 {
		flags = append(flags, strings.Fields("--node fitz-0 --cluster-tls-ca a --cluster-tls-cert b --cluster-tls-key c")...)
		for i := range nodes {
			flags = append(flags, fmt.Sprintf("--cluster-nodes=fitz-%d=127.0.0.1:%d", i, i+1))
		}
	}
	env := func(name string) string { return w.env[name] }
	c, action, err := config.Load(flags, env, io.Discard)
	if err != nil || action != config.PrepareRelease {
		w.Fatal(action, err)
	}
	var out strings.Builder
	err = Prepare(w.Context(), c, env, &out)
	return out.String(), err
}

func (w *world) accepts(nodes int, flags ...string) string {
	w.Helper()
	out, err := w.prepare(nodes, flags...)
	w.must(err)
	return out
}

// rejects also checks that nothing is created.
func (w *world) rejects(want error, text string, nodes int, flags ...string) {
	w.Helper()
	before := len(w.objects)
	if _, err := w.prepare(nodes, flags...); !errors.Is(err, want) || !strings.Contains(err.Error(), text) || len(w.objects) != before {
		w.Errorf("%d nodes with %q: %v, want %q and no new object", nodes, flags, err, text)
	}
}

func (w *world) secret(name string) secretData { return w.objects["secrets/"+name].Data }

func (w *world) addClaims(mode string, ordinals ...int) {
	for _, i := range ordinals {
		w.objects[fmt.Sprint("persistentvolumeclaims/data-fitz-", i)] = object{Metadata: metadata{Labels: map[string]string{modeLabel: mode}}}
	}
}

// addNode runs a node that accepts one token, and answers one path.
func (w *world) addNode(key, path string, answer any) {
	token := string(w.secret("fitz-tokens")[key])
	server := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		switch {
		case r.Header.Get("Authorization") != "Bearer "+token:
			out.WriteHeader(http.StatusUnauthorized)
		case r.URL.Path != path:
			out.WriteHeader(http.StatusNotFound)
		default:
			_ = json.NewEncoder(out).Encode(answer)
		}
	}))
	w.Cleanup(server.Close)
	w.flags = append(w.flags, "--node-admin-urls", server.URL)
}

func view(format, applied uint64, voters string) adminapi.Cluster {
	c := adminapi.Cluster{Format: format, Applied: applied, Nodes: []adminapi.ClusterNode{{Name: "z", Role: adminapi.ClusterNodeRoleAbsent}}}
	for _, name := range voters {
		c.Nodes = append(c.Nodes, adminapi.ClusterNode{Name: string(name), Role: adminapi.ClusterNodeRoleVoter})
	}
	return c
}

var today = uint64(store.Formats().Latest())

// expectIssued checks that the certificates of five nodes are those of the stored CA.
func (w *world) expectIssued() {
	w.Helper()
	roots, files := x509.NewCertPool(), w.secret("fitz-certificates")
	roots.AppendCertsFromPEM(w.secret("fitz-ca")["ca.pem"])
	for i := range large {
		node := fmt.Sprint("fitz-", i)
		pair, err := tls.X509KeyPair(files[node+".pem"], files[node+".key"])
		w.must(err)
		_, err = pair.Leaf.Verify(x509.VerifyOptions{Roots: roots, DNSName: node})
		w.must(err)
	}
	if len(files) != 1+2*large || string(files["ca.pem"]) != string(w.secret("fitz-ca")["ca.pem"]) {
		w.Errorf("the nodes get %v", slices.Sorted(maps.Keys(files)))
	}
}

func TestSecretsAreCreatedOnceAndNeverPrinted(t *testing.T) {
	w := newWorld(t)
	out := w.accepts(3, "--connect-family", "acme")
	w.expectIssued()
	first := maps.Clone(w.objects)
	out += w.accepts(3, "--connect-family", "acme")
	if len(first) != 4 || !reflect.DeepEqual(w.objects, first) {
		t.Errorf("the second run has changed the %d Secrets", len(first))
	}
	for name, o := range first {
		for key, value := range o.Data {
			if strings.Contains(out, string(value)) {
				t.Errorf("%s of %s is printed", key, name)
			}
		}
	}
	hmacSecret := func(*jwt.Token) (any, error) { return w.secret("fitz-tokens")[keyHMACSecret], nil }
	token, err := jwt.Parse(string(w.secret("fitz-connect")[keyConnectToken]), hmacSecret, jwt.WithAudience("fitz"), jwt.WithExpirationRequired())
	if err != nil || token.Claims.(jwt.MapClaims)["tid"] != "acme" {
		t.Errorf("the runner's JWT: %v, %v", token, err)
	}
}

func TestInterruptedRunIsCompletedWithItsCA(t *testing.T) {
	w := newWorld(t)
	w.beforeCreate = func(name string) int {
		return map[string]int{"fitz-certificates": http.StatusUnprocessableEntity}[name]
	}
	_, err := w.prepare(3)
	if !hasStatus(err, http.StatusUnprocessableEntity) || !strings.Contains(err.Error(), "as the test wants") {
		t.Fatal(err)
	}
	w.beforeCreate = nil
	if out := w.accepts(3); !strings.Contains(out, "fitz-ca exists") {
		t.Error(out)
	}
	w.expectIssued()
}

func TestRoleThatIsNotKnownYetIsWaitedFor(t *testing.T) {
	w := newWorld(t)
	w.beforeCreate = func(string) int {
		w.beforeCreate = nil
		return http.StatusForbidden
	}
	if out := w.accepts(1); !strings.Contains(out, "fitz-tokens is created") {
		t.Error(out)
	}
}

func TestRunThatLosesARaceUsesTheOthersCA(t *testing.T) {
	w, other := newWorld(t), newWorld(t)
	other.accepts(3)
	w.beforeCreate = func(name string) int {
		if name == "fitz-ca" {
			w.objects["secrets/fitz-ca"] = other.objects["secrets/fitz-ca"]
		}
		return 0
	}
	w.accepts(3)
	w.expectIssued()
}

func TestUnusableSecretsAreNamed(t *testing.T) {
	w := newWorld(t)
	w.rejects(ErrSecret, "mine does not exist", 1, "--tokens-secret", "mine")
	w.objects["secrets/mine"] = object{Data: secretData{keyAdminToken: []byte("a")}}
	w.rejects(ErrSecret, "mine lacks the key hmac_secret", 1, "--tokens-secret", "mine")
	w.secret("mine")[keyHMACSecret] = []byte("b")
	w.rejects(ErrSecret, "mine lacks the key ca.pem", 3, "--tokens-secret", "mine", "--certificates-secret", "mine")
	w.rejects(ErrSecret, `"globex" in family_map`, 1, "--tokens-secret", "mine", "--connect-family", "globex")
	w.objects["secrets/fitz-ca"] = object{Data: secretData{"ca.pem": nil, "ca.key": nil}}
	w.rejects(ErrSecret, "fitz-ca", 3, "--tokens-secret", "mine")
}

// A node would not start without the files, and a single broker would be down.
func TestFilesOfTheConfigurationMustExist(t *testing.T) {
	w := newWorld(t)
	flags := []string{"--files-secret", "tls", "--files-keys", "tls.crt,tls.key"}
	w.rejects(ErrSecret, "tls does not exist", 1, flags...)
	w.objects["secrets/tls"] = object{Data: secretData{"tls.crt": []byte("a")}}
	w.rejects(ErrSecret, "tls lacks the key tls.key", 1, flags...)
	w.secret("tls")["tls.key"] = []byte("b")
	w.accepts(1, flags...)
}

func TestOlderProgramIsRejected(t *testing.T) {
	for format, want := range map[uint64]error{today - 1: nil, today: nil, today + 1: ErrOlderFormat} {
		single, cluster := newWorld(t), newWorld(t)
		single.accepts(1)
		single.addClaims(modeSingle, 0)
		single.addNode(keyAdminToken, settings.AdminPathStatus, adminapi.Status{Format: format})
		cluster.accepts(3)
		cluster.addClaims(modeCluster, 0, 1, 2)
		cluster.addNode(keyViewerToken, settings.AdminPathCluster, view(0, 0, "")) // it has lost its volume
		cluster.addNode(keyViewerToken, settings.AdminPathCluster, view(format, 9, "abc"))
		cluster.addNode(keyViewerToken, settings.AdminPathCluster, view(today-1, 8, "abc"))
		for nodes, w := range map[int]*world{1: single, 3: cluster} {
			if _, err := w.prepare(nodes); !errors.Is(err, want) {
				t.Errorf("%d nodes with format %d: %v, want %v", nodes, format, err, want)
			}
		}
	}
}

func TestNodesThatDoNotAnswerBlockNoRepair(t *testing.T) {
	w := newWorld(t)
	w.accepts(3)
	w.addClaims(modeCluster, 0, 1, 2)
	w.addNode(keyHMACSecret, settings.AdminPathCluster, nil)
	if out := w.accepts(3); !strings.Contains(out, "The data format is not checked") || !strings.Contains(out, "401") {
		t.Error(out)
	}
}

func TestNumberOfNodes(t *testing.T) {
	for _, c := range []struct {
		mode   string
		claims []int
		voters string // of the node that answers
		nodes  int
		flags  []string
		want   string
	}{
		{modeSingle, []int{0}, "", 1, nil, ""},
		{modeSingle, []int{0}, "", 3, []string{"--resizing"}, "Install a second release with nodes=3"},
		{modeCluster, []int{0}, "", 1, nil, "Install a second release with nodes=1"},
		{modeCluster, []int{0, 1, 2}, "", 1, nil, "delete the volume claims, and install again"}, // its pods never ran
		{"", []int{0, 1, 2}, "", 1, nil, "Install a second release with nodes=1"},
		{"", []int{0}, "", 5, nil, ""}, // a restored volume
		{"", nil, "", 3, []string{"--resizing"}, "there is no cluster yet"},
		{modeCluster, []int{0, 1, 2}, "", 5, nil, "Start it with nodes=3 first"},
		{modeCluster, []int{4}, "", 3, nil, "Start it with nodes=5 first"}, // three empty nodes would found a second cluster
		{modeCluster, []int{4}, "", 3, []string{"--resizing"}, "Start it with nodes=5 first"},
		{modeCluster, []int{0, 1, 2}, "abca", 3, nil, ""},
		{modeCluster, []int{0, 1, 2}, "ab", 3, nil, ""}, // after a recovery
		{modeCluster, []int{0, 1, 2}, "abc", 5, nil, "1. Upgrade with nodes=5 and resizing=true"},
		{modeCluster, []int{0, 1, 2}, "abc", 5, []string{"--resizing"}, ""},
		{modeCluster, []int{0, 1, 2, 3, 4}, "abcd", 5, nil, "the cluster has 4 nodes"},
		{modeCluster, []int{0, 1, 2, 3, 4}, "abcde", 3, nil, "5. Delete the claims data-fitz-3 and data-fitz-4"},
		{modeCluster, []int{0, 1, 2, 3, 4}, "abc", 3, nil, ""},
	} {
		w := newWorld(t)
		w.accepts(1)
		w.addClaims(c.mode, c.claims...)
		if c.voters != "" {
			w.addNode(keyViewerToken, settings.AdminPathCluster, view(today, 1, c.voters))
		}
		if c.want == "" {
			w.accepts(c.nodes, c.flags...)
		} else {
			w.rejects(ErrResize, c.want, c.nodes, c.flags...)
		}
	}
}

func TestGracePeriodMustOutlastTheDrain(t *testing.T) {
	w := newWorld(t)
	w.rejects(ErrGrace, "drain_grace_ms, which is 25s", 1, "--grace-seconds", "25")
	w.rejects(ErrGrace, "which is 11s", 3, "--grace-seconds", "11")
	w.accepts(3, "--grace-seconds", "12")
}

func TestCommandNeedsAPod(t *testing.T) {
	w := newWorld(t)
	w.rejects(ErrNoPod, "token", 1, "--service-account-dir", t.TempDir())
	w.env = nil
	w.rejects(ErrNoPod, "KUBERNETES_SERVICE_HOST", 1)
}
