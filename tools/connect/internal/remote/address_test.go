package remote

import (
	"crypto/tls"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/tools/connect/internal/fields"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

func TestReadAddress(t *testing.T) {
	schemes := Schemes{Plain: "x", Secure: "xs", PlainPort: "1"}
	for _, c := range []struct {
		url, hosts    string
		files, secure bool
		host, problem string
	}{
		{url: "x://h", host: "h:1"},
		{url: "X://[::1]:7/", host: "[::1]:7", hosts: "b:2"},
		{url: "xs://h:7", host: "h:7", secure: true},
		{url: "xs://h:7", host: "h:7", secure: true, files: true},
		{url: "x://h", files: true, problem: "not encrypted"},
		{url: "xs://h", problem: "needs a port"},
		{url: "x://h:65536", problem: "needs a port"},
		{url: "h:7", problem: "expected x://HOST:PORT"},
		{url: "x://u:secret@h", problem: "not in the URL"},
		{url: "x://u:secret%@h", problem: "expected x://HOST:PORT"},
		{url: "x://h/path", problem: "does not use"},
		{url: "x://h?password=secret", problem: "does not use"},
		{url: "x://h", hosts: "b", problem: "list of HOST:PORT"},
	} {
		f, err := fields.Parse([]byte("hosts: ["+c.hosts+"]"), "")
		if err != nil {
			t.Fatal(err)
		}
		e := &kind.Endpoint{URL: c.url}
		if c.files {
			e.TLS = &tls.Config{}
		}
		a := ReadAddress(f, e, schemes)
		ReadHosts(f, a)
		switch err := f.Err(); {
		case c.problem == "" && (err != nil || a.Host != c.host || (a.TLS != nil) != c.secure):
			t.Errorf("%s: %+v, %v", c.url, a, err)
		case c.problem != "" && (err == nil || !strings.Contains(err.Error(), c.problem)):
			t.Errorf("%s: got %v, want %q", c.url, err, c.problem)
		case err != nil && strings.Contains(err.Error(), "secret"):
			t.Errorf("%s: the error shows the password: %v", c.url, err)
		}
	}
}
