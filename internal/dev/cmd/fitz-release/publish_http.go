package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// Limits of one request to a registry.
const (
	lookupTimeout  = time.Minute
	lookupBytesMax = 64 << 20
)

// userAgent names this program, because crates.io rejects the names of HTTP libraries.
const userAgent = "fitz-release/" + version

// registryURL parses a registry's address. Credentials go there, so it must be encrypted unless it is on this machine.
func registryURL(address string) (*url.URL, error) {
	u, err := url.Parse(address)
	if err != nil || u.User != nil || u.RawQuery != "" {
		return nil, errors.New("the address must be a URL without credentials or a query") // and is not printed, for that reason
	}
	if u.Host == "" || u.Scheme != "https" && (u.Scheme != "http" || !isLoopback(u.Hostname())) {
		return nil, fmt.Errorf("%s is neither an https URL nor an http URL on loopback", address)
	}
	return u, nil
}

func isLoopback(host string) bool { return host == "localhost" || net.ParseIP(host).IsLoopback() }

// answer is a registry's response.
type answer struct {
	code   int
	status string // PyPI puts its reason here
	header http.Header
	body   []byte
}

func (a answer) isDenied() bool {
	return a.code == http.StatusUnauthorized || a.code == http.StatusForbidden
}

// text returns the status and the body on one line.
func (a answer) text() string { return strings.Join(strings.Fields(a.status+" "+string(a.body)), " ") }

// String returns the start of the text, for a message.
func (a answer) String() string { return fmt.Sprintf("%.400s", a.text()) }

// exchange sends one request. It follows no redirect to another server, whose answer would say nothing about this
// registry, and none that would turn an upload into a GET.
func exchange(ctx context.Context, method string, address *url.URL, header http.Header, body io.Reader) (answer, error) {
	client := &http.Client{CheckRedirect: func(next *http.Request, earlier []*http.Request) error {
		if next.URL.Scheme != address.Scheme || next.URL.Host != address.Host || method != http.MethodGet || len(earlier) > 5 {
			return fmt.Errorf("%s redirects there: name the registry itself, and turn off its fallback to another", address)
		}
		return nil
	}}
	return exchangeWith(ctx, client, method, address, header, body)
}

// requester is an HTTP client.
type requester interface {
	Do(*http.Request) (*http.Response, error)
}

func exchangeWith(ctx context.Context, client requester, method string, address *url.URL, header http.Header, body io.Reader) (answer, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, method, address.String(), body)
	if err != nil {
		return answer{}, err
	}
	request.Header, request.Close = header.Clone(), true
	request.Header.Set("User-Agent", userAgent)
	response, err := client.Do(request)
	if err != nil {
		return answer{}, err
	}
	defer func() { _ = response.Body.Close() }()
	page, err := io.ReadAll(http.MaxBytesReader(nil, response.Body, lookupBytesMax))
	if err != nil {
		return answer{}, fmt.Errorf("%s: %w", address, err)
	}
	return answer{response.StatusCode, response.Status, response.Header, page}, nil
}

// lookUp returns a registry's page, or nil if there is no such page.
func lookUp(ctx context.Context, address *url.URL, header http.Header) ([]byte, error) {
	got, err := exchange(ctx, http.MethodGet, address, header, nil)
	switch {
	case err != nil, got.code == http.StatusNotFound:
		return nil, err
	case got.code == http.StatusOK:
		return got.body, nil
	}
	return nil, fmt.Errorf("%s: %s", address, got)
}
