//go:build unix

package main

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/internal/testenv/testtool"
)

var realAgent = flag.Bool("agent", false, "run TestAgentRecipe and TestRealVault*, which install Vault from conda-forge")

// vault is a development server on loopback, with its command line.
type vault struct {
	*testing.T
	program, address, home string
	unsealKey              string
}

func startVault(t *testing.T) *vault {
	prefix := testtool.Downloads(t, "vault", func(dir string) *exec.Cmd {
		return exec.Command(testtool.Require(t, "micromamba"), "create", "-y", "-q", "-p", dir, "-c", "conda-forge", "vault=2.0")
	})
	free, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	v := &vault{T: t, program: filepath.Join(prefix, "bin", "vault"), address: free.Addr().String(), home: t.TempDir()}
	free.Close()
	server := v.command("server", "-dev", "-dev-no-store-token", "-dev-root-token-id=root", "-dev-listen-address="+v.address)
	stdout, err := server.StdoutPipe()
	if err == nil {
		err = server.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Wait() }) // the test's context has killed it
	for lines := bufio.NewScanner(stdout); lines.Scan(); {
		if key, found := strings.CutPrefix(lines.Text(), "Unseal Key: "); found {
			v.unsealKey = key
		}
		if strings.HasPrefix(lines.Text(), "Root Token:") {
			go io.Copy(io.Discard, stdout)
			return v
		}
	}
	t.Fatal("the server has not started")
	return nil
}

func (v *vault) command(args ...string) *exec.Cmd {
	command := exec.CommandContext(v.Context(), v.program, args...)
	command.Env = []string{"VAULT_ADDR=http://" + v.address, "VAULT_TOKEN=root", "HOME=" + v.home}
	return command
}

func (v *vault) run(args ...string) []byte {
	v.Helper()
	output, err := v.command(args...).CombinedOutput()
	if err != nil {
		v.Fatalf("%v: %v\n%s", args, err, output)
	}
	return output
}

// The manual's template, rendered by a real agent, gives the broker a certificate that clients of the CA accept.
func TestAgentRecipe(t *testing.T) {
	if !*realAgent {
		t.Skip("needs -agent, as in test:long: it installs Vault")
	}
	page, err := os.ReadFile("../../../docs/operating/certificates.md")
	recipe := regexp.MustCompile("(?s)```hcl\n(.*?)```").FindSubmatch(page)
	if recipe == nil {
		t.Fatal("the manual has no recipe: ", err)
	}
	v, file := startVault(t), filepath.Join(t.TempDir(), "broker.pem")
	v.run("secrets", "enable", "-max-lease-ttl=8760h", "pki")
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(v.run("write", "-field=certificate", "pki/root/generate/internal", "common_name=CA", "ttl=8760h"))
	v.run("write", "pki/roles/fitz", "allowed_domains=example.com", "allow_subdomains=true")
	signIn := fmt.Sprintf("auto_auth {\n method \"token_file\" {\n config = {token_file_path = %q}\n }\n}\n", written(t, "token", "root"))
	template := strings.Replace(string(recipe[1]), "/etc/fitz/tls/broker.pem", file, 1)
	v.run("agent", "-exit-after-auth", "-config", written(t, "agent.hcl", signIn+template))

	if rendered, _ := os.ReadFile(file); regexp.MustCompile(`(?m)^ +-----`).Match(rendered) {
		t.Error("the recipe indents a block, which OpenSSL and older brokers do not read")
	}
	p := serve(t, fault{}, t.TempDir(), "--tls-cert", file, "--tls-key", file)
	conn, err := tls.Dial("tcp", p.addresses["tcp"], &tls.Config{RootCAs: roots, ServerName: "fitz.example.com"})
	if err != nil {
		t.Fatal(err)
	}
	conn.Close()
}
