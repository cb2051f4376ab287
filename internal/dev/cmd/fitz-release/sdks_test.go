package main

import (
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"
)

func TestVerifySDKs(t *testing.T) {
	packages := []struct{ name, format, language, manifest, text string }{
		{"a-%s.tgz", ".tar.gz", "typescript", "package.json", "{\n  \"version\": \"%s\"\n}"},
		{"a-%s-py3-none-any.whl", ".zip", "python", "METADATA", "Metadata-Version: 2.4\nVersion: %s\n"},
		{"a-%s.tar.gz", ".tar.gz", "python", "PKG-INFO", "Metadata-Version: 2.4\nVersion: %s\n"},
		{"a-%s.crate", ".tar.gz", "rust", "Cargo.toml", "rust-version = \"1\"\nversion = \"%s\"\n"},
		{"A.%s.nupkg", ".zip", "dotnet", "A.nuspec", "<?xml version=\"1.0\"?>\n  <version>%s</version>"},
		{"B.%s.nupkg", ".zip", "dotnet", "B.nuspec", "<version>%s</version>"},
	}
	// verified makes all packages, one of them with the defect that the error is to name.
	verified := func(broken int, defect string) error {
		contents := map[string][]byte{}
		for i, p := range packages {
			files, err := read(filepath.Join(root, "generated", p.language), "LICENSE", "NOTICE")
			if err != nil {
				t.Fatal(err)
			}
			outside, inside := version, version
			switch {
			case i != broken:
			case defect == "files are named":
				outside += "1"
			case defect == "have the version":
				inside += "1"
			case defect == "LICENSE":
				files[0].content = []byte("another")
			case defect == "NOTICE":
				files = files[:1]
			}
			files = below("a", append(files, file{p.manifest, modeFile, fmt.Appendf(nil, p.text, inside)}))
			if contents[fmt.Sprintf(p.name, outside)], err = packed(p.format, files, someDay); err != nil {
				t.Fatal(err)
			}
		}
		return verifySDKs(&session{root: root, out: io.Discard}, contents)
	}
	if err := verified(-1, ""); err != nil {
		t.Fatal(err)
	}
	for i, p := range packages {
		for _, defect := range []string{"files are named", "have the version", "LICENSE", "NOTICE"} {
			if err := verified(i, defect); err == nil || !strings.Contains(err.Error(), defect) {
				t.Errorf("%s: %v, want %q", p.name, err, defect)
			}
		}
	}
}
