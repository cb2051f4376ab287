package main

import (
	"io"
	"strings"
	"testing"
)

func TestCopiesOfTheVersionAreCurrent(t *testing.T) {
	if err := copyVersion(&session{root: root, out: io.Discard}, version, false); err != nil {
		t.Error(err)
	}
}

// The lock files also list other packages, which may have the same version by chance.
func TestNextVersionChangesOneLineForEachCopy(t *testing.T) {
	s, places := &session{root: t.TempDir(), out: io.Discard}, map[string]int{}
	for _, place := range versionCopies {
		places[place.file]++
		must(t, unpackTo(s.root, []file{readFile(t, root, place.file)}))
	}
	if err := copyVersion(s, "98.76.54", false); err == nil || !strings.Contains(err.Error(), "run ./task gen") {
		t.Errorf("outdated copies: %v", err)
	}
	must(t, copyVersion(s, "98.76.54", true))
	for name, want := range places {
		text := string(readFile(t, s.root, name).content)
		if strings.Count(text, "98.76.54") != want || strings.ReplaceAll(text, "98.76.54", version) != string(readFile(t, root, name).content) {
			t.Errorf("%s: want the new version %d times, and no other change", name, want)
		}
	}
	must(t, unpackTo(s.root, []file{{"package.json", modeFile, []byte("{}")}}))
	if err := copyVersion(s, version, true); err == nil || !strings.Contains(err.Error(), "package.json has 0 places") {
		t.Errorf("a file without its version: %v", err)
	}
}
