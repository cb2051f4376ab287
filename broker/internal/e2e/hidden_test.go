package e2e_test

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// askWithoutToken returns the status and body of a GET of an admin path.
func askWithoutToken(t *testing.T, b *broker.Broker, path string) (int, string) {
	t.Helper()
	response := asked(t, adminAddress(b), path, "")
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return response.StatusCode, string(body)
}

//
func TestAdminInterfaceWithoutTokenHidesTenants(t *testing.T) {
	const private = "clinic"
	b := startGuarded(t, "dev=1", "--admin-open-reads=false", "--queue-metrics=queue://**", "--family-name=1="+private,
		"--stream-retention=stream://"+private+"/**=age=1h")
	c := rawclient.Dial(t, rawclient.TCP, address(b, rawclient.TCP))
	enter(t, c, "dev", "queue://**")
	c.Request(1, wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: "queue://" + private + "/a/b"})
	c.Expect(1, wire.TypeQueueEnqueue)

	ofTheProcess := []string{settings.AdminPathMetrics, settings.AdminPathCluster, settings.AdminPathClusterChecksum}
	for path, declared := range settings.AdminPaths {
		status, body := askWithoutToken(t, b, path)
		open := declared.Open || slices.Contains(ofTheProcess, path)
		if (status != http.StatusUnauthorized) != open || strings.Contains(body, private) {
			t.Errorf("%s: %d %.300s", path, status, body)
		}
		if !open && !strings.Contains(body, "--"+settings.SettingAdminTokenFile.Flag) {
			t.Errorf("%s names no way out: %s", path, body)
		}
	}
	if _, text := askWithoutToken(t, b, settings.AdminPathMetrics); !strings.Contains(text, `fitz_family_connections{family="1"} 1`) {
		t.Errorf("the metrics lack the numbers:\n%s", text)
	}
}

//
func TestOneListenerThatAuthenticatesHidesTenants(t *testing.T) {
	files := &secured{tb: t, dir: t.TempDir()}
	files.write(tableFile, []byte("principals: []"))
	keys := fmt.Sprintf("auth: anonymous\nfamily_map: {dev: 1}\nhmac_secret: %q\n", tokenSecret)
	listener := func(auth string) string {
		return fmt.Sprintf("listeners: [{transport: tcp, address: \"127.0.0.1:0\", auth: %s}]\n", auth)
	}
	for more, want := range map[string]int{
		listener("anonymous"):                        http.StatusOK,
		listener("token"):                            http.StatusUnauthorized,
		listener("token") + "admin_open_reads: true": http.StatusOK,
		listener("peer") + fmt.Sprintf("principals_file: %q", files.path(tableFile)): http.StatusUnauthorized,
	} {
		files.write(tlsConfig, []byte(keys+more))
		if status, body := askWithoutToken(t, start(t, "--config", files.path(tlsConfig)), settings.AdminPathSessions); status != want {
			t.Errorf("%s: %d %s", more, status, body)
		}
	}
}
