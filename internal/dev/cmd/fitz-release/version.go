package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
)

// versionCopy is a place outside generated/ that repeats the spec's version, because its tool cannot read the spec.
type versionCopy struct {
	file   string
	before string // regular expression for the text before the version, from the start of a line
}

var versionCopies = []versionCopy{
	{"codegen/internal/builder/builder.go", `const Version = "`},
	{"deploy/helm/Chart.yaml", `version: `},
	{"package.json", `  "version": "`},
	{"sdk-templates/python/pyproject.toml", `version = "`},
	{"sdk-templates/python/pyproject.toml", `broker = \["` + wheelProject + `==`},
	{"sdk-templates/rust/Cargo.toml", `version = "`},
	{"sdk-templates/rust/Cargo.lock", `name = "fitzwire-template"\nversion = "`},
	{"sdk-templates/rust/fuzz/Cargo.lock", `name = "fitzwire-template"\nversion = "`},
	{"sdk-templates/typescript/package.json", `  "version": "`},
	{"sdk-templates/typescript/package-lock.json", `  "version": "`},
	{"sdk-templates/typescript/package-lock.json", `    "": \{\n.*\n      "version": "`},
	{"internal/dev/peers/jobs/rust/Cargo.lock", `name = "fitzwire"\nversion = "`},
}

// versionCommand keeps those copies equal to the version in generated/.
type versionCommand struct {
	Write bool `help:"Change the files instead of failing."`
}

// Run compares or writes the copies.
func (c *versionCommand) Run(s *session) error { return copyVersion(s, version, c.Write) }

func copyVersion(s *session, wanted string, write bool) error {
	for _, place := range versionCopies {
		name := filepath.Join(s.root, filepath.FromSlash(place.file))
		text, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		pattern := regexp.MustCompile(`(?m)^(` + place.before + `)[^"\n]+`)
		if count := len(pattern.FindAll(text, -1)); count != 1 {
			return fmt.Errorf("%s has %d places for the version after %s, want 1", place.file, count, place.before)
		}
		changed := pattern.ReplaceAll(text, []byte("${1}"+wanted))
		if bytes.Equal(changed, text) {
			continue
		}
		if !write {
			return fmt.Errorf("%s does not have the version %s: run ./task gen", place.file, wanted)
		}
		if err := os.WriteFile(name, changed, modeFile); err != nil {
			return err
		}
		s.say("%s: version %s", place.file, wanted)
	}
	return nil
}
