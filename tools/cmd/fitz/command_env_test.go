package main

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestCommandGetsTheAddress(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.ok(onQueue("send a"), "")
	for _, line := range []string{"lease acquire " + leased, "kv hold kv://r/a/k leader", onQueue("work")} {
		command := s.start(line + " -- sh -c echo~$FITZ_URL")
		command.next(s.proxy.url())
		if line == onQueue("work") {
			command.signal(os.Interrupt)
		}
		command.end(exitOK)
	}
}

func TestCommandGetsNoJWTThatAFlagHasOverridden(t *testing.T) {
	a := &app{stdio: stdio{environ: []string{"FITZ_URL=fitz://one", "FITZ_TOKEN=for-one", "FITZ_CA_FILE=ca.pem"}}, url: "fitz://two"}
	a.security = security{TokenFile: "two.jwt", CAFile: "ca.pem", given: map[string]bool{"url": true, "token-file": true}}
	file, _ := filepath.Abs("two.jwt")
	got, err := a.commandEnviron()
	if want := []string{"FITZ_CA_FILE=ca.pem", "FITZ_URL=fitz://two", "FITZ_TOKEN_FILE=" + file}; err != nil || !slices.Equal(got, want) {
		t.Errorf("%q, %v", got, err)
	}
}
