package cli

import (
	"path/filepath"
	"slices"
	"testing"
)

func TestCommandGetsNoJWTThatAFlagHasOverridden(t *testing.T) {
	a := &App{Stdio: Stdio{Environ: []string{"FITZ_URL=fitz://one", "FITZ_TOKEN=for-one", "FITZ_CA_FILE=ca.pem"}}, URL: "fitz://two"}
	a.security = security{TokenFile: "two.jwt", CAFile: "ca.pem"}
	a.Given = GivenFlags{"url": true, "token-file": true}
	file, _ := filepath.Abs("two.jwt")
	got, err := a.CommandEnviron()
	if want := []string{"FITZ_CA_FILE=ca.pem", "FITZ_URL=fitz://two", "FITZ_TOKEN_FILE=" + file}; err != nil || !slices.Equal(got, want) {
		t.Errorf("%q, %v", got, err)
	}
}
