// Package sdksource lets a test that imports the copy of the Go SDK in generated/ make sure that it tests the source
// as it is now.
package sdksource

import (
	"bytes"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"go/format"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
)

// source is embedded so that an edit changes the test binary. Otherwise go test would repeat a cached pass.
//
//go:embed driver/*.go driver/methods/*.go fitz/*.go fitzquic/*.go runtime/*/*.go sdk/*.go strictjson/*.go typed/*.go
var source embed.FS

const (
	sourceDir    = "sdk-templates/go/"
	manifestName = "MANIFEST.gen.json"
)

// RequireCurrentCopy ends the test binary if a file of the SDK differs from its copy.
func RequireCurrentCopy() {
	generated, err := findGenerated()
	if err == nil {
		err = compare(source, os.DirFS(generated))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// findGenerated returns the folder generated of the checkout that holds the working directory.
func findGenerated() (string, error) {
	dir, err := os.Getwd()
	for ; err == nil && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		generated := filepath.Join(dir, "generated")
		if _, err := os.Stat(filepath.Join(generated, manifestName)); err == nil {
			return generated, nil
		}
	}
	return "", errors.Join(err, errors.New("there is no generated/"+manifestName+" above this folder: run ./task gen"))
}

// compare returns an error for the first source file that was added or changed since the copies were made, or removed.
func compare(source, generated fs.FS) error {
	copies, err := copiesIn(generated)
	if err != nil {
		return err
	}
	stale := func(name string) error {
		return fmt.Errorf("the copy of %s%s in generated/ is stale: run ./task gen", sourceDir, name)
	}
	return fs.WalkDir(source, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || strings.HasSuffix(name, "_test.go") {
			return err
		}
		if entry.IsDir() {
			if gone := removedFrom(source, name, copies); gone != "" {
				return stale(gone)
			}
			return nil
		}
		text, err := fs.ReadFile(source, name)
		if err != nil || bytes.HasPrefix(text, []byte("// Code generated ")) {
			return err
		}
		if copied, err := fs.ReadFile(generated, copies[name]); err != nil || !isCopyOf(text, copied) {
			return stale(name)
		}
		return nil
	})
}

// copiesIn returns the path of each copy, by that of its source below sourceDir.
func copiesIn(generated fs.FS) (map[string]string, error) {
	text, err := fs.ReadFile(generated, manifestName)
	if err != nil {
		return nil, err
	}
	var manifest struct {
		Files []struct{ Path, Source string }
	}
	if err := json.Unmarshal(text, &manifest); err != nil {
		return nil, fmt.Errorf("generated/%s: %w", manifestName, err)
	}
	copies := map[string]string{}
	for _, file := range manifest.Files {
		if name, found := strings.CutPrefix(file.Source, sourceDir); found {
			copies[name] = file.Path
		}
	}
	return copies, nil
}

// removedFrom returns a file of a folder that has a copy and no source, or "".
func removedFrom(source fs.FS, dir string, copies map[string]string) string {
	for name := range copies {
		if path.Dir(name) != dir {
			continue
		}
		if _, err := fs.Stat(source, name); err != nil {
			return name
		}
	}
	return ""
}

// isCopyOf reports whether a file is the formatted source after a header of one paragraph.
func isCopyOf(text, copied []byte) bool {
	_, body, _ := bytes.Cut(copied, []byte("\n\n"))
	if bytes.Equal(text, body) {
		return true
	}
	formatted, err := format.Source(text)
	return err == nil && bytes.Equal(formatted, body)
}
