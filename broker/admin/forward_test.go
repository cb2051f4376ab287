package admin_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/fitzwire/fitz/broker/admin"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// throughNode returns the status of a request to a node that any host can reach, or 0 if it has no answer.
func throughNode(t *testing.T, method, path, token string, dial func(context.Context) (net.Conn, error)) int {
	options := admin.Options{Log: slog.New(slog.DiscardHandler), AnyHost: true, OpenReads: true, Token: func() string { return "secret" }}
	node := httptest.NewServer(admin.Forwarding(options, nil, dial))
	defer node.Close()
	request, _ := http.NewRequestWithContext(t.Context(), method, node.URL+path, nil)
	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	response, err := node.Client().Do(request)
	if err != nil {
		return 0
	}
	defer response.Body.Close()
	return response.StatusCode
}

func TestNodeForwardsOnlyWhatItWouldServe(t *testing.T) {
	none := func(context.Context) (net.Conn, error) { return nil, errors.New("no leader") }
	dying := func(context.Context) (net.Conn, error) {
		near, far := net.Pipe()
		go func() {
			_, _ = far.Read(make([]byte, 4096))
			_ = far.Close()
		}()
		return near, nil
	}
	for name, c := range map[string]struct{ got, want int }{
		"a read without the token":     {throughNode(t, "GET", settings.AdminPathStatus, "", dying), http.StatusUnauthorized},
		"the page without a leader":    {throughNode(t, "GET", "/", "", none), http.StatusOK},
		"a change without a leader":    {throughNode(t, "POST", settings.AdminPathClusterHandover, "secret", none), http.StatusServiceUnavailable},
		"a change whose leader dies":   {throughNode(t, "POST", settings.AdminPathClusterHandover, "secret", dying), 0},
		"a read whose leader has died": {throughNode(t, "GET", settings.AdminPathStatus, "secret", dying), http.StatusServiceUnavailable},
	} {
		if c.got != c.want {
			t.Errorf("%s: status %d, want %d", name, c.got, c.want)
		}
	}
}

// Closing a connection with unread bytes resets it, so a client that still sends would see a broken pipe.
func TestNodeLetsAClientSendAfterAnEarlyAnswerToItsImport(t *testing.T) {
	leader := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		control := http.NewResponseController(w)
		_ = control.EnableFullDuplex()
		w.Header().Set("Content-Length", "0")
		w.WriteHeader(http.StatusBadRequest)
		_ = control.Flush()
		_, _ = io.Copy(io.Discard, r.Body)
	}))
	defer leader.Close()
	dial := func(context.Context) (net.Conn, error) { return net.Dial("tcp", leader.Listener.Addr().String()) }
	options := admin.Options{Log: slog.New(slog.DiscardHandler), AnyHost: true, Token: func() string { return "secret" }}
	node := httptest.NewServer(admin.Forwarding(options, nil, dial))
	defer node.Close()
	client, err := net.Dial("tcp", node.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	rest := make([]byte, 16<<20) // more than the sockets hold
	fmt.Fprintf(client, "POST %s HTTP/1.1\r\nHost: node\r\nAuthorization: Bearer secret\r\nContent-Length: %d\r\n\r\n%s",
		settings.AdminPathFamilyImport, len(rest)+64<<10, rest[:64<<10])
	response, err := http.ReadResponse(bufio.NewReader(client), nil)
	if err != nil || response.StatusCode != http.StatusBadRequest {
		t.Fatal(response, err)
	}
	if _, err := client.Write(rest); err != nil {
		t.Error(err)
	}
}
