package embedded_test

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"go.uber.org/goleak"

	"github.com/fitzwire/fitz/broker/embedded"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/internal/testenv/devcert"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const keyspace = "kv://acme/a/b"

func start(t *testing.T, o embedded.Options) *embedded.Hub {
	t.Helper()
	hub, err := embedded.Start(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(hub.Close)
	return hub
}

func connect(t *testing.T, hub *embedded.Hub) *fitz.Client {
	t.Helper()
	client, err := hub.Connect(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = client.Close() })
	return client
}

func TestDefaultsTouchNeitherFilesNorTheEnvironment(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("FITZ_AUTH", "invalid")
	t.Setenv("FITZ_URL", "invalid")
	first, second := connect(t, start(t, embedded.Options{})), connect(t, start(t, embedded.Options{})) // no port is shared
	if err := first.KV().Put(t.Context(), keyspace, "k", nil, nil); err != nil {
		t.Fatal(err)
	}
	if _, found, err := second.KV().Get(t.Context(), keyspace, "k"); found || err != nil {
		t.Errorf("another broker has the key: %v, %v", found, err)
	}
	if files, _ := os.ReadDir("."); len(files) > 0 {
		t.Errorf("files: %v", files)
	}
}

// The connection buffers nothing, so a side that writes without reading would stop both.
func TestConcurrentLargeRequestsDoNotDeadlock(t *testing.T) {
	kv := connect(t, start(t, embedded.Options{})).KV()
	var all sync.WaitGroup
	for i := range 64 {
		all.Go(func() {
			route, value := fmt.Sprint(keyspace, i), bytes.Repeat([]byte{byte(i)}, 60_000)
			if err := kv.Put(t.Context(), route, "k", value, nil); err != nil {
				t.Error(err)
			}
			if got, _, err := kv.Get(t.Context(), route, "k"); err != nil || !bytes.Equal(got, value) {
				t.Errorf("%d bytes, %v", len(got), err)
			}
		})
	}
	all.Wait()
}

func TestListenersAuthenticateAndTheHostNeedNot(t *testing.T) {
	dir := t.TempDir()
	authority, err := devcert.New("test")
	check(err)
	pair, err := authority.Issue(devcert.Leaf{})
	check(err)
	cert, key, err := pair.Write(dir)
	check(err)
	ca, err := authority.Write(dir)
	check(err)
	table := filepath.Join(dir, "principals.yaml")
	check(os.WriteFile(table, []byte("principals: []"), 0o600))
	hub := start(t, embedded.Options{
		Listen: []string{"fitzs://127.0.0.1:0", "wss://127.0.0.1:0"},
		Flags:  []string{"--auth=peer", "--principals-file", table, "--tls-cert", cert, "--tls-key", key},
	})
	connect(t, hub)
	if len(hub.URLs()) != 2 {
		t.Fatal(hub.URLs())
	}
	for _, url := range hub.URLs() {
		if _, err := fitz.Connect(t.Context(), url, fitz.WithCAFile(ca)); fitz.CodeOf(err) != sdk.CodeAuthRejected {
			t.Errorf("%s: %v", url, err)
		}
	}
}

func TestInvalidOptionsAreNamed(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	check(err)
	defer taken.Close()
	used := embedded.Options{DataDir: t.TempDir()}
	start(t, used)
	listen := func(url string) embedded.Options { return embedded.Options{Listen: []string{url}} }
	flags := func(flags ...string) embedded.Options { return embedded.Options{Flags: flags} }
	for want, o := range map[string]embedded.Options{
		`Listen[0]: "localhost:4191" is not a URL`: listen("localhost:4191"),
		`"fitz://%" is not a URL`:                  listen("fitz://%"),
		"is not HOST:PORT":                         listen("fitz://localhost"),
		"can be reached from other machines":       listen("fitz://0.0.0.0:0"),
		"needs --tls-cert":                         listen("fitzs://127.0.0.1:0"),
		"and the limit is 10":                      listen("unix:///" + strings.Repeat("a", 200)),
		"is in use; choose another":                listen("fitz://" + taken.Addr().String()),
		"unknown flag --nothing":                   flags("--nothing"),
		"but no command":                           flags("version"),
		"cannot join a cluster":                    flags("--node=a", "--cluster-nodes=a=127.0.0.1:1,b=127.0.0.1:2,c=127.0.0.1:3"),
		used.DataDir:                               used,
		"so the data would be lost":                {DataDir: t.TempDir(), Flags: []string{"--storage=memory"}},
	} {
		if _, err := embedded.Start(t.Context(), o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want %q", o, err, want)
		}
	}
}

func TestConnectFailsAfterClose(t *testing.T) {
	hub := start(t, embedded.Options{})
	hub.Close()
	if _, err := hub.Connect(t.Context()); fitz.CodeOf(err) != sdk.CodeConnRefused || !strings.Contains(err.Error(), "has stopped") {
		t.Error(err)
	}
}

func TestSDKLinksNoBrokerAndEmbeddedLinksNoRaft(t *testing.T) {
	const module = "github.com/fitzwire/fitz/"
	for pkg, forbidden := range map[string][]string{
		"generated/go/fitz": {module + "broker", "pebble", "prometheus", "raft", "quic-go"},
		"broker/embedded":   {module + "broker/cluster", "raft", "quic-go"},
	} {
		linked, err := exec.CommandContext(t.Context(), "go", "list", "-deps", module+pkg).CombinedOutput()
		if err != nil || !bytes.Contains(linked, []byte(module+"generated/go/wire\n")) {
			t.Fatalf("%v: %s", err, linked)
		}
		for _, part := range forbidden {
			if bytes.Contains(linked, []byte(part)) {
				t.Errorf("%s links %s", pkg, part)
			}
		}
	}
}
