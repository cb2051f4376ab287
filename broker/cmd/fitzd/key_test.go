package main

import (
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/broker/internal/program"
)

// printed returns the one line that a command prints.
func printed(t *testing.T, args ...string) string {
	t.Helper()
	code, stdout, stderr := command(t, args...)
	if code != program.ExitDone {
		t.Fatalf("%v: exit %d: %s", args, code, stderr)
	}
	return strings.TrimSuffix(stdout, "\n")
}

func TestKeyCommands(t *testing.T) {
	name := filepath.Join(t.TempDir(), "broker")
	address := printed(t, "key", "new", name, "fitz.example")
	hash := printed(t, "key", "show", name+".pem")
	if !regexp.MustCompile(`^sha256:[0-9a-f]{64}$`).MatchString(hash) || address != "fitzs://"+hash+"@fitz.example:4191" {
		t.Errorf("%s, %s", address, hash)
	}
	if info, err := os.Stat(name + ".key"); err != nil || runtime.GOOS != "windows" && info.Mode().Perm() != 0o600 {
		t.Errorf("the private key: %v, %v", info, err)
	}
	if err := os.WriteFile(name+"2.pem", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for want, args := range map[string][]string{
		"broker.key exists and is not overwritten": {"new", name},
		"broker2.pem exists":                       {"new", name + "2"},
		"contains no PEM certificate":              {"show", name + ".key"},
		`"fitzs://h" is not the HOST`:              {"new", name + "3", "fitzs://h"},
		`"0.0.0.0:1" is not the HOST`:              {"new", name + "3", "0.0.0.0:1"},
	} {
		if code, _, stderr := command(t, append([]string{"key"}, args...)...); code != program.ExitFailed || !strings.Contains(stderr, want) {
			t.Errorf("%v: exit %d: %s", args, code, stderr)
		}
	}
	if files, _ := os.ReadDir(filepath.Dir(name)); len(files) != 3 {
		t.Errorf("failed commands left files: %v", files)
	}
	for host, want := range map[string]string{"::1": "[::1]:4191", "[::1]:7": "[::1]:7", "10.0.0.1:7": "10.0.0.1:7"} {
		if got := printed(t, "key", "show", name+".pem", host); got != "fitzs://"+hash+"@"+want {
			t.Errorf("%s: %s", host, got)
		}
	}
}
