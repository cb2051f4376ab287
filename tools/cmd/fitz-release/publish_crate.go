package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// planCrate publishes the Rust SDK. Cargo only publishes a folder, which it packs again, so the registry's checksum
// differs from the release's, and a version that exists is skipped without a comparison.
func (p *publisher) planCrate(address string) ([]upload, error) {
	index, err := registryURL(strings.TrimSuffix(strings.TrimPrefix(address, "sparse+"), "/") + "/")
	if err != nil {
		return nil, err
	}
	names, err := p.sdkFiles("rust")
	if err != nil {
		return nil, err
	}
	name := names[0]
	crate := strings.TrimSuffix(name, "-"+version+".crate")
	page, err := lookUp(p.ctx, index.JoinPath(crate[:2], crate[2:4], crate), http.Header{})
	if err != nil {
		return nil, err
	}
	for line := range bytes.Lines(bytes.TrimSpace(page)) {
		var entry struct{ Vers string }
		if err := json.Unmarshal(line, &entry); err != nil {
			return nil, fmt.Errorf("%s is no sparse index: %w", index, err)
		}
		if entry.Vers == version {
			p.say("%s: already published", name)
			return nil, nil
		}
	}
	if err := unpackCrate(p.file(name), p.work); err != nil {
		return nil, err
	}
	// A variable beats every configuration file of Cargo.
	cargo := tool{name: "cargo", dir: filepath.Join(p.work, crate+"-"+version), set: []string{
		"CARGO_REGISTRIES_RELEASE_INDEX=sparse+" + index.String(),
		"CARGO_REGISTRIES_RELEASE_TOKEN=" + os.Getenv("CARGO_REGISTRY_TOKEN"),
	}}
	// ./task test:release has compiled this crate.
	args := []string{"publish", "--registry", "release", "--no-verify", "--allow-dirty"}
	return []upload{{name, cargo.later(p.ctx, append(args, "--dry-run")...), cargo.later(p.ctx, args...)}}, nil
}

// unpackCrate restores the folder that a crate was packed from.
func unpackCrate(crate file, dir string) error {
	files, err := unpacked(crate.name, crate.content)
	if err != nil {
		return fmt.Errorf("%s: %w", crate.name, err)
	}
	files = slices.DeleteFunc(files, func(f file) bool {
		return path.Base(f.name) == "Cargo.toml" || path.Base(f.name) == ".cargo_vcs_info.json"
	})
	for i, f := range files {
		if path.Base(f.name) == "Cargo.toml.orig" {
			files[i].name = strings.TrimSuffix(f.name, ".orig")
		}
	}
	return unpackTo(dir, files)
}
