//go:build unix

package connecttest

import (
	"path/filepath"
	"testing"

	"github.com/fitzwire/fitz/internal/testenv/devcert"
)

// CertificateFiles are the paths of a new authority's certificate, and of a server's that it has signed.
type CertificateFiles struct{ CA, Cert, Key string }

// Certificates writes the files for a server on a host.
func Certificates(t testing.TB, host string) CertificateFiles {
	t.Helper()
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	authority, err := devcert.New("test")
	must(err)
	pair, err := authority.Issue(devcert.Leaf{Name: host, Hosts: []string{host}})
	must(err)
	ca, err := authority.Write(dir)
	must(err)
	_, _, err = pair.Write(dir)
	must(err)
	return CertificateFiles{ca, filepath.Join(dir, devcert.CertFile), filepath.Join(dir, devcert.KeyFile)}
}
