package deploy

import (
	"crypto/tls"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/internal/testenv/testtool"
)

// rustls, and so the Rust SDK, rejects a server certificate that is a CA, which is openssl's default.
func TestCertificateOfTheGuideIsNoAuthority(t *testing.T) {
	testtool.Require(t, "openssl")
	guide := strings.ReplaceAll(read(t, root+"/docs/operating/security.md"), "\\\n", " ")
	line := regexp.MustCompile(`(?m)^\$ openssl (req .*)`).FindStringSubmatch(guide)
	if line == nil {
		t.Fatal("the guide makes no certificate")
	}
	command := exec.CommandContext(t.Context(), "openssl", strings.Fields(strings.ReplaceAll(line[1], "tls/", ""))...)
	command.Dir = t.TempDir()
	if out, err := command.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	pair, err := tls.LoadX509KeyPair(filepath.Join(command.Dir, "server.pem"), filepath.Join(command.Dir, "server.key"))
	if err != nil {
		t.Fatal(err)
	}
	if pair.Leaf.IsCA {
		t.Error("the certificate is a CA")
	}
}
