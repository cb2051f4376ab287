package config_test

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/broker/config"
)

func loadDev(env map[string]string, args ...string) (*config.Config, error) {
	c, _, err := config.Load(append([]string{"dev"}, args...), func(name string) string { return env[name] }, io.Discard)
	return c, err
}

func TestDevServesTheHTTPAPIAtAPortThatFetchAccepts(t *testing.T) {
	for http, want := range map[string][]string{
		"":               {"localhost:4190", "localhost:4180"},
		"127.0.0.1:6000": {"127.0.0.1:6000", "127.0.0.1:4180"},
		"localhost:5190": {"localhost:5190"},
		"off":            nil,
	} {
		var args, got []string
		if http != "" {
			args = []string{"--http", http}
		}
		c, err := loadDev(nil, args...)
		if err != nil {
			t.Fatal(err)
		}
		for _, l := range c.Listeners {
			if l.HTTPAPI {
				got = append(got, l.Address())
			}
		}
		if !slices.Equal(got, want) || len(c.Warnings) > 0 {
			t.Errorf("--http %q: %q, warnings %q", http, got, c.Warnings)
		}
	}
}

func TestDevIgnoresTheEnvironment(t *testing.T) {
	c, err := loadDev(map[string]string{
		"FITZ_DATA_DIR": "/var/lib/fitz", "FITZ_CONFIG": "missing.yaml", "FITZ_TCP": ":1", "FITZ_INSECURE_ANONYMOUS": "true",
		"FITZ_ADMIN_TOKEN": "a-token-of-the-real-broker", "STATE_DIRECTORY": "/var/lib/fitz",
	})
	if err != nil {
		t.Fatal(err)
	}
	want := []string{"FITZ_ADMIN_TOKEN", "FITZ_CONFIG", "FITZ_DATA_DIR", "FITZ_INSECURE_ANONYMOUS", "FITZ_TCP"}
	if tcp, _ := c.Listener("tcp"); c.DataDir != ".fitz-dev" || tcp.Address() != "localhost:4191" || !slices.Equal(c.Dev.Ignored, want) {
		t.Errorf("data in %s, clients at %s, ignored %q", c.DataDir, tcp.Address(), c.Dev.Ignored)
	}
}

func TestDevLeavesLoopbackOnlyOnRequest(t *testing.T) {
	for _, flag := range []string{"--tcp=:5191", "--http=0.0.0.0:4190", "--admin=192.0.2.1:5192"} {
		if _, err := loadDev(nil, flag); err == nil || strings.Contains(err.Error(), "\n") || !strings.Contains(err.Error(), "--insecure-anonymous") {
			t.Errorf("%s: %v", flag, err)
		}
		if _, err := loadDev(nil, flag, "--insecure-anonymous"); err != nil {
			t.Errorf("%s: %v", flag, err)
		}
	}
}

func TestDevAndContractsAreRejectedWhereTheyCannotWork(t *testing.T) {
	cluster := []string{"--cluster-nodes=a=127.0.0.1:1,b=127.0.0.1:2,c=127.0.0.1:3", "--node=a"}
	for want, args := range map[string][]string{
		"fitzd dev is a single broker":         append([]string{"dev"}, cluster...),
		"fitzd dev has no admin token":         {"dev", "--admin-token-file=token"},
		"a cluster's node applies no contract": append([]string{"--contract=a.yaml"}, cluster...),
	} {
		if _, _, err := config.Load(args, func(string) string { return "" }, io.Discard); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", args, err)
		}
	}
	for _, arg := range []string{"dev", "--contract=a.yaml"} {
		if _, err := config.LoadEmbedded([]string{arg}, nil); err == nil {
			t.Errorf("an embedded broker takes %s", arg)
		}
	}
}
