//go:build unix

package config_test

import (
	"bytes"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/broker/config"
)

func sockets(c *config.Config) map[string]fs.FileMode {
	modes := map[string]fs.FileMode{}
	for _, l := range c.Listeners {
		if l.Kind() == config.KindUnix {
			modes[l.Address()] = l.Mode
		}
	}
	return modes
}

func TestUnixSocketIsPrivateUnlessAModeIsSet(t *testing.T) {
	t.Chdir("/")
	for _, address := range []string{"/run/a b.sock", "run/a b.sock", "unix:///run/a%20b.sock"} {
		if got := sockets(load(t, []string{"--unix", address}, nil)); len(got) != 1 || got["/run/a b.sock"] != 0o600 {
			t.Errorf("%s: %v", address, got)
		}
	}
	if got := sockets(load(t, []string{"--unix", "off"}, map[string]string{"FITZ_UNIX": "/a"})); len(got) != 0 {
		t.Errorf("off: %v", got)
	}
	c := load(t, []string{"--config", written(t, `
unix: /a
unix_mode: 0660
listeners:
  - {transport: unix, address: /b, mode: 666}
  - {transport: unix, address: /c}
`)}, nil)
	var printed bytes.Buffer
	if err := c.Print(&printed); err != nil {
		t.Fatal(err)
	}
	for _, c := range []*config.Config{c, load(t, []string{"--config", written(t, printed.String())}, nil)} {
		if got := sockets(c); len(got) != 3 || got["/a"] != 0o660 || got["/b"] != 0o666 || got["/c"] != 0o660 {
			t.Errorf("%v of\n%s", got, &printed)
		}
	}
}

func TestDefaultTLSLeavesUnixSocketsOut(t *testing.T) {
	for _, l := range load(t, []string{"--unix", "/a", "--tls-cert", "c", "--tls-key", "k"}, nil).Listeners {
		if l.Path != "" && l.TLS != nil {
			t.Errorf("%+v", l)
		}
	}
}

func TestInvalidUnixSocketsAreNamed(t *testing.T) {
	for text, want := range map[string]string{
		"unix: " + filepath.Join("/", strings.Repeat("a", 107)): "has 108 bytes, and the limit is 10",
		"unix: unix://host/a":                                                   "is not a path or unix:///absolute/path",
		"unix: /a\nunix_mode: rw":                                               `:2: the socket mode "rw" is not an octal number`,
		"unix: /a\nunix_mode: 01777":                                            "is not an octal number from 0600 to 0777",
		"unix: /a\nunix_mode: 0060":                                             "is not an octal number from 0600 to 0777",
		"unix: /a\nlisteners: [{transport: unix, address: /a}]":                 "address /a is already used by listener unix",
		"listeners: [{transport: unix, address: /a, tls: {cert: c, key: k}}]":   "a Unix socket has no TLS",
		"listeners: [{transport: tcp, address: 'localhost:1', mode: \"0600\"}]": "mode is for a listener with the transport unix",
	} {
		got := problems(t, []string{"--config", written(t, text)}, nil)
		if !slices.ContainsFunc(got, func(line string) bool { return strings.Contains(line, want) }) {
			t.Errorf("%s: %q, want %q", text, got, want)
		}
	}
}
