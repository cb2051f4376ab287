// Package brokertest has the helpers that the tests of package broker share with those of package e2e.
package brokertest

import (
	"bytes"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// Load returns the configuration of a command line.
func Load(tb testing.TB, args ...string) *config.Config {
	tb.Helper()
	c, _, err := config.Load(args, func(string) string { return "" }, io.Discard)
	if err != nil {
		tb.Fatal(err)
	}
	return c
}

// Address returns the address of a broker's listener for a transport.
func Address(b *broker.Broker, transport string) string {
	if transport == rawclient.WebSocket {
		return b.Addresses()[settings.ListenerHTTP.Name]
	}
	return b.Addresses()[settings.ListenerTCP.Name]
}

// Get returns the status and body of an HTTP response. A host that is not empty replaces the Host header.
func Get(t testing.TB, address, path, host string) (int, string) {
	t.Helper()
	request, err := http.NewRequest(http.MethodGet, "http://"+address+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	request.Host = host
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return response.StatusCode, string(body)
}

// Output collects a log. It is safe for concurrent use.
type Output struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (o *Output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(p)
}

func (o *Output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}

// Around returns the first line of a text that holds a mark.
func Around(text, mark string) string {
	for line := range strings.Lines(text) {
		if strings.Contains(line, mark) {
			return line
		}
	}
	return ""
}
