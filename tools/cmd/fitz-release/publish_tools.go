package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"
)

// Limits of one request that asks a registry what it has.
const (
	lookupTimeout  = time.Minute
	lookupBytesMax = 64 << 20
)

func requireTool(name string) error {
	if _, err := exec.LookPath(name); err != nil {
		return fmt.Errorf("install %s, which is not on PATH", name)
	}
	return nil
}

// tool is a program that uploads, and the environment that it gets.
type tool struct {
	name  string
	dir   string   // where it runs
	unset []string // prefixes, in upper case, of the variables that could change its destination
	set   []string
}

// run runs the tool. Its error has all that the tool printed.
func (t tool) run(ctx context.Context, args ...string) error {
	command := exec.CommandContext(ctx, t.name, args...)
	command.Dir = t.dir
	command.WaitDelay = 10 * time.Second // after a cancellation, a child of the tool may hold the pipe open
	command.Env = append(slices.DeleteFunc(os.Environ(), func(variable string) bool {
		return slices.ContainsFunc(t.unset, func(prefix string) bool { return strings.HasPrefix(strings.ToUpper(variable), prefix) })
	}), t.set...)
	if out, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("%s %s: %w\n%s", t.name, strings.Join(args, " "), err, strings.TrimSpace(string(out)))
	}
	return nil
}

// later returns a function that runs the tool.
func (t tool) later(ctx context.Context, args ...string) func() error {
	return func() error { return t.run(ctx, args...) }
}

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

// lookUp returns a registry's page, or nil if there is no such page. It follows no redirect to another server, whose
// packages would say nothing about this registry.
func lookUp(ctx context.Context, address *url.URL, header http.Header) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address.String(), nil)
	if err != nil {
		return nil, err
	}
	request.Header, request.Close = header, true
	client := http.Client{CheckRedirect: func(next *http.Request, earlier []*http.Request) error {
		if next.URL.Scheme != address.Scheme || next.URL.Host != address.Host || len(earlier) > 5 {
			return fmt.Errorf("%s redirects there: name the registry itself, and turn off its fallback to another", address)
		}
		return nil
	}}
	response, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	switch response.StatusCode {
	case http.StatusNotFound:
		return nil, nil
	case http.StatusOK:
		page, err := io.ReadAll(http.MaxBytesReader(nil, response.Body, lookupBytesMax))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", address, err)
		}
		return page, nil
	}
	return nil, fmt.Errorf("%s: %s", address, response.Status)
}
