package main

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"path"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/fitzwire/fitz/internal/dev/languages"
)

// checkToolchains fails unless every SDK can be packed on this machine.
func checkToolchains(ctx context.Context) error {
	for _, l := range languages.Table {
		if err := l.Check(ctx); err != nil {
			return fmt.Errorf("a release needs every toolchain: %w", err)
		}
	}
	return nil
}

// packSDKs adds the packages of all SDKs to the release.
func (r *release) packSDKs() error {
	for _, l := range languages.Table {
		paths, err := l.Pack(r.ctx, r.root, version, r.work, r.session)
		if err != nil {
			return err
		}
		for _, name := range paths {
			files, err := read(r.work, filepath.Base(name))
			if err != nil {
				return err
			}
			r.add(files...)
		}
	}
	return nil
}

// sdkNames returns the names of a release's files without the broker's packages, which would match the SDKs' patterns.
func sdkNames(contents map[string][]byte) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(contents)), isBrokerPackage)
}

// verifySDKs wants every package of every SDK, with the version, and with the licence and the notice of the tree.
func verifySDKs(s *session, contents map[string][]byte) error {
	legal, err := read(s.root, "LICENSE", "NOTICE")
	if err != nil {
		return err
	}
	for _, l := range languages.Table {
		for _, p := range l.Packing.Packages {
			names, err := p.Find(sdkNames(contents), version)
			if err != nil {
				return fmt.Errorf("%s: %w", l.Name, err)
			}
			for _, name := range names {
				files, err := unpacked(name, contents[name])
				if err == nil {
					err = verifySDK(files, p.Manifest, legal)
				}
				if err != nil {
					return fmt.Errorf("%s: %w", name, err)
				}
				s.say("%s: %d files, version %s, licence and notice", name, len(files), version)
			}
		}
	}
	return nil
}

// manifestVersion finds the version in JSON, TOML, XML and the metadata of Python.
var manifestVersion = regexp.MustCompile(`(?im)^\s*["<]?version[">:= ]+([^"<\s]+)`)

func verifySDK(files []file, manifest string, legal []file) error {
	// Of files with one name it is the topmost that counts.
	slices.SortStableFunc(files, func(a, b file) int { return len(a.name) - len(b.name) })
	content := func(pattern string) []byte {
		for _, f := range files {
			if fits, _ := path.Match(pattern, path.Base(f.name)); fits {
				return f.content
			}
		}
		return nil
	}
	for _, want := range legal {
		if !bytes.Equal(content(want.name), want.content) {
			return fmt.Errorf("without the %s of the source tree", want.name)
		}
	}
	if found := manifestVersion.FindSubmatch(content(manifest)); found == nil || string(found[1]) != version {
		return fmt.Errorf("%s does not have the version %s", manifest, version)
	}
	return nil
}
