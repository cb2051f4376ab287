package main

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/broker/internal/program"
	"github.com/fitzwire/fitz/internal/input/inputtest"
)

func TestFilesAreReadInEverySavedForm(t *testing.T) {
	cert, key, _ := pairs(t)
	saved := func(form, text string) string { return written(t, "file", inputtest.Forms(text)[form]) }
	content := func(path string) string {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	keySet := fmt.Sprintf("{\"keys\": [\n{\"kty\": \"RSA\", \"kid\": \"a\", \"e\": \"AQAB\", \"n\": %q}]}\n", strings.Repeat("_", 344))
	for form := range inputtest.Forms("") {
		code, _, stderr := command(t, "--check-config", "--auth=token", "--family=a=1", "--jwks=iss="+saved(form, keySet),
			"--tls-cert", saved(form, content(cert)), "--tls-key", saved(form, content(key)), "--tls-client-auth=optional",
			"--tls-client-ca", saved(form, content(cert)), "--admin-token-file", saved(form, "quiet \n"))
		if code != program.ExitDone || stderr != "" {
			t.Errorf("%s: exit %d: %s", form, code, stderr)
		}
	}
}

func TestStrayBytesOfASecretFileGetAWarning(t *testing.T) {
	code, _, stderr := command(t, "--check-config", "--auth=token", "--family=a=1", "--hmac-secret-file", written(t, "secret", "\ufeffhush \r\n"))
	if code != program.ExitDone || !strings.Contains(stderr, "these bytes count as part of it") || strings.Contains(stderr, "hush") {
		t.Errorf("exit %d: %s", code, stderr)
	}
}

func TestFirstOfManyErrorsArePrinted(t *testing.T) {
	var text strings.Builder
	for i := range 4000 {
		fmt.Fprintf(&text, "k%d: 1\n", i)
	}
	code, _, stderr := command(t, "--check-config", "--config", written(t, "fitzd.yaml", text.String()))
	if code != program.ExitConfig || !strings.Contains(stderr, ":1: unknown key k0\n") || !strings.HasSuffix(stderr, "fitzd: and 3900 more\n") {
		t.Errorf("exit %d: %.300s", code, stderr)
	}
}

func TestKeysOfSettingsAreLimitedButNotThoseOfAMap(t *testing.T) {
	var keys strings.Builder
	for i := range 60000 {
		fmt.Fprintf(&keys, "  k%d: 1\n", i)
	}
	for heading, what := range map[string]string{"": "the file", "limits:\n": "limits", "cluster:\n": "cluster"} {
		code, _, stderr := command(t, "--check-config", "--config", written(t, "fitzd.yaml", heading+keys.String()))
		want := what + " has 60000 keys, and a mapping of settings may have 4096\n"
		if code != program.ExitConfig || !strings.HasSuffix(stderr, want) || strings.Count(stderr, "\n") != 1 {
			t.Errorf("%s: exit %d: %.300s", what, code, stderr)
		}
	}
	tenants := written(t, "fitzd.yaml", "family_map:\n"+keys.String())
	if code, _, stderr := command(t, "--check-config", "--config", tenants); code != program.ExitDone {
		t.Errorf("exit %d: %.300s", code, stderr)
	}
}

// An agent's template, or a block in YAML, may indent the first line of a certificate or all of them.
func TestIndentedPEMIsRead(t *testing.T) {
	cert, key, _ := pairs(t)
	indents := map[string]func(string) string{
		"first line": func(text string) string { return "\n  " + text },
		"every line": func(text string) string { return "\t" + strings.ReplaceAll(text, "\n", "\n\t") },
	}
	for name, indent := range indents {
		indented := func(path string) string {
			text, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			return written(t, "indented.pem", indent(string(text)))
		}
		code, _, stderr := command(t, "--check-config", "--tls-cert", indented(cert), "--tls-key", indented(key),
			"--tls-client-auth=optional", "--tls-client-ca", indented(cert))
		if code != program.ExitDone || stderr != "" {
			t.Errorf("%s: exit %d: %s", name, code, stderr)
		}
		if got, want := printed(t, "key", "show", indented(cert)), printed(t, "key", "show", cert); got != want {
			t.Errorf("%s: the key is %s, want %s", name, got, want)
		}
	}
}

func TestUnknownVariableIsReported(t *testing.T) {
	t.Setenv("FITZ_DATADIR", "d")
	env := func(name string) string { return map[string]string{"FITZ_DATADIR": "d"}[name] }
	for args, want := range map[string]int{"--check-config": program.ExitDone, "--print-config": program.ExitDone, "--tcp=x": program.ExitConfig} {
		var stdout, stderr strings.Builder
		if code := run([]string{args}, env, &stdout, &stderr, nil); code != want || strings.Count(stderr.String(), "did you mean FITZ_DATA_DIR?") != 1 {
			t.Errorf("%s: exit %d: %s", args, code, &stderr)
		}
	}
}
