package main

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
)

// crates.io's limits.
const (
	crateBytesMax      = 10 << 20
	crateKeywordsMax   = 5
	crateCategoriesMax = 5
)

var crateKeyword = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_+-]{0,19}$`)

// crateManifest is what crates.io's rules need of a Cargo.toml.
type crateManifest struct {
	Description, License string
	Keywords, Categories []string
	Dependencies         []struct{ Name, Req string }
}

// readCrateManifest has Cargo read the Cargo.toml in a folder.
func readCrateManifest(ctx context.Context, dir string) (crateManifest, error) {
	printed, err := output(ctx, dir, nil, "cargo", "metadata", "--no-deps", "--format-version", "1")
	if err != nil {
		return crateManifest{}, err
	}
	var metadata struct{ Packages []crateManifest }
	if err := json.Unmarshal([]byte(printed), &metadata); err != nil || len(metadata.Packages) != 1 {
		return crateManifest{}, fmt.Errorf("cargo metadata does not describe one package: %.200s", printed)
	}
	return metadata.Packages[0], nil
}

// checkCrate applies the rules of crates.io that Cargo's dry run omits, or only warns of.
func checkCrate(f file, m crateManifest) error {
	var rules ruleCheck
	rules.require(len(f.content) <= crateBytesMax, "it is larger than %d MiB", crateBytesMax>>20)
	rules.require(m.Description != "", "it has no description")
	rules.require(m.License != "", "it has no license")
	rules.require(len(m.Keywords) <= crateKeywordsMax, "it has more than %d keywords", crateKeywordsMax)
	rules.require(len(m.Categories) <= crateCategoriesMax, "it has more than %d categories", crateCategoriesMax)
	for _, keyword := range m.Keywords {
		rules.require(crateKeyword.MatchString(keyword), "the keyword %q does not match %s", keyword, crateKeyword)
	}
	for _, dependency := range m.Dependencies {
		rules.require(dependency.Req != "*", "it allows any version of %s", dependency.Name)
	}
	return rules.result("crates.io")
}
