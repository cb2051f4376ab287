package config_test

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/broker/config"
)

const (
	vaultFlags  = "--vault-address=https://localhost:8200 --vault-credential-file=token "
	vaultSigned = "vault://pki/sign/fitz?common_name=fitz.example.com"
)

func TestInvalidUseOfTheSecretStoreIsOneLine(t *testing.T) {
	const admin = "--admin-token-file=vault://kv/a#b "
	for args, want := range map[string]string{
		admin: "--admin-token-file: a vault:// reference needs --vault-address",
		admin + "--vault-address=http://vault.example.com":                "needs https",
		admin + "--vault-address=https://me:password@localhost":           "not a URL such as",
		admin + "--vault-address=https://localhost":                       "token needs --vault-credential-file",
		admin + vaultFlags + "--vault-auth=approle":                       "approle needs --vault-role",
		admin + vaultFlags + "--vault-role=fitz":                          "need vault_auth approle or kubernetes",
		vaultFlags + "--admin-token-file=vault://kv/a":                    "a reference is vault://PATH#FIELD",
		vaultFlags + "--admin-token-file=vault://kv/../sys#a":             "segment",
		vaultFlags + "--admin-token-file=vault://kv/a?version=1#b":        "takes parameters",
		vaultFlags + "--admin-token-file=vault://pki/issuers":             "wrong kind",
		vaultFlags + "--data-dir=vault://kv/a#b":                          "data_dir cannot come from the secret store",
		vaultFlags + "--tls-cert=vault://pki/issue/fitz":                  "write sign instead",
		vaultFlags + "--tls-cert=vault://pki/sign/fitz":                   "needs a name",
		vaultFlags + "--tls-cert=vault://kv/tls#cert":                     "needs both tls_cert and tls_key",
		vaultFlags + "--tls-cert=" + vaultSigned + "&tll=1h":              `"tll" is not one of`,
		vaultFlags + "--tls-cert=" + vaultSigned + "&ip_sans=a":           "not an IP address",
		vaultFlags + "--tls-key=vault://kv/a#b --tls-cert=" + vaultSigned: "stays in the broker",
	} {
		_, _, err := config.Load(strings.Fields(args), func(string) string { return "" }, io.Discard)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "\n") || strings.Contains(err.Error(), "password") {
			t.Errorf("%s: %v, want %q", args, err, want)
		}
	}
}

func TestSecretStoreWithoutReferencesIsNotUsed(t *testing.T) {
	c := load(t, strings.Fields(vaultFlags), nil)
	if c.Vault != nil || len(c.Warnings) != 1 || !strings.Contains(c.Warnings[0], "has no effect") {
		t.Errorf("%+v, %q", c.Vault, c.Warnings)
	}
}

func TestPrintedReferencesConfigureTheSameStore(t *testing.T) {
	file := filepath.Join(t.TempDir(), "fitz.yaml")
	text := []byte("vault_address: https://localhost\nvault_auth: kubernetes\nvault_role: fitz\ntls_cert: " + vaultSigned +
		"\nlisteners: [{transport: admin, address: 'localhost:0', tls: {cert: '" + vaultSigned + "&ttl=1h'}}]\n")
	var first *config.Config
	for range 2 {
		if err := os.WriteFile(file, text, 0o600); err != nil {
			t.Fatal(err)
		}
		c := load(t, []string{"--config", file}, nil)
		if len(c.Vault.References) != 2 || !strings.HasSuffix(c.Vault.CredentialFile, "serviceaccount/token") || first != nil && !reflect.DeepEqual(c.Vault, first.Vault) {
			t.Fatalf("%+v", c.Vault)
		}
		var out bytes.Buffer
		if err := c.Print(&out); err != nil {
			t.Fatal(err)
		}
		first, text = c, out.Bytes()
	}
}
