package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// cratesIO has the host of crates.io's index, and the address of its API. Tests replace both with a server of their own.
var cratesIO = struct {
	index string
	api   *url.URL
}{"index.crates.io", &url.URL{Scheme: "https", Host: "crates.io", Path: "/api/v1"}}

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
	if err := requireVariables("CARGO_REGISTRY_TOKEN"); err != nil {
		return nil, err
	}
	// A variable beats every configuration file of Cargo.
	cargo, registry := tool{name: "cargo", dir: filepath.Join(p.work, crate+"-"+version)}, "release"
	public := index.Host == cratesIO.index
	if public {
		// Under any other name, Cargo takes the crate's dependencies for another registry's, which crates.io forbids.
		registry, cargo.set = "crates-io", []string{"CARGO_REGISTRY_CREDENTIAL_PROVIDER=cargo:token"}
		if err := p.checkCratesToken(); err != nil {
			return nil, err
		}
	} else {
		cargo.set = []string{
			"CARGO_REGISTRIES_RELEASE_INDEX=sparse+" + index.String(),
			"CARGO_REGISTRIES_RELEASE_CREDENTIAL_PROVIDER=cargo:token",
			"CARGO_REGISTRIES_RELEASE_TOKEN=" + os.Getenv("CARGO_REGISTRY_TOKEN"),
		}
		p.leaveOut("the check of CARGO_REGISTRY_TOKEN, because only crates.io has one")
	}
	// ./task test:release has compiled this crate.
	args := []string{"publish", "--registry", registry, "--no-verify", "--allow-dirty"}
	rehearse := func() error {
		manifest, err := readCrateManifest(p.ctx, cargo.dir)
		if err != nil {
			return err
		}
		err = checkCrate(p.file(name), manifest)
		if public {
			err = errors.Join(err, p.checkCategories(manifest.Categories))
		}
		return errors.Join(err, cargo.run(p.ctx, append(args, "--dry-run")...))
	}
	return []upload{{name, rehearse, cargo.later(p.ctx, args...)}}, nil
}

// checkCratesToken asks crates.io for the token's account. No request that changes nothing accepts a token, but this one
// says so only after it has authenticated the token.
func (p *publisher) checkCratesToken() error {
	header := http.Header{"Authorization": {os.Getenv("CARGO_REGISTRY_TOKEN")}}
	got, err := exchange(p.ctx, http.MethodGet, cratesIO.api.JoinPath("me"), header, nil)
	switch {
	case err != nil:
		return err
	case got.code == http.StatusOK, strings.Contains(got.text(), "only be performed on the crates.io website"):
		return nil
	case got.isDenied():
		return fmt.Errorf("crates.io rejects CARGO_REGISTRY_TOKEN: %s", got)
	}
	return fmt.Errorf("crates.io did not check CARGO_REGISTRY_TOKEN: %s", got)
}

// checkCategories fails unless crates.io knows each of a crate's categories.
func (p *publisher) checkCategories(categories []string) error {
	for _, slug := range categories {
		page, err := lookUp(p.ctx, cratesIO.api.JoinPath("categories", slug), http.Header{})
		if err != nil {
			return err
		}
		if page == nil {
			return fmt.Errorf("crates.io has no category %q", slug)
		}
	}
	return nil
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
