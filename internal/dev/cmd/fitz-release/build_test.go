package main

import (
	"os"
	"path"
	"path/filepath"
	"slices"
	"testing"
)

func TestOnlyTheBrokerIsBuiltWithAProfile(t *testing.T) {
	var built, guided []string
	for _, b := range goBuilds() {
		for _, p := range b.packages {
			built = append(built, path.Join(b.folder, p))
		}
		if b.profile == "off" {
			continue
		}
		guided = append(guided, b.packages...)
		if _, err := os.Stat(filepath.Join(root, b.folder, b.profile)); err != nil {
			t.Error(err)
		}
	}
	if !slices.Equal(built, programs) || !slices.Equal(guided, []string{brokerPackage}) {
		t.Errorf("built %q, of which %q with a profile", built, guided)
	}
}
