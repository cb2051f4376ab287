package admin_test

import (
	"context"
	"errors"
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
