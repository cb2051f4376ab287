package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/pprof/profile"

	"github.com/fitzwire/fitz/internal/dev/releases"
)

func TestReleaseProfileIsSmallAndCoversTheDomains(t *testing.T) {
	const bytesMax = 256 << 10
	data, err := os.ReadFile(filepath.Join("../../..", releases.BrokerProfile))
	if err != nil || len(data) > bytesMax {
		t.Fatal(len(data), err)
	}
	p, err := profile.ParseData(data)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range strings.Fields("session lease notice rpc kv queue stream commit store") {
		usable := func(f *profile.Function) bool {
			return strings.Contains(f.Name, "/broker/"+name+".") && f.StartLine > 0
		}
		if !slices.ContainsFunc(p.Function, usable) {
			t.Errorf("no sample is in broker/%s: ./task gen:profile", name)
		}
	}
	if len(p.Mapping) > 0 || slices.ContainsFunc(p.Function, func(f *profile.Function) bool { return f.Filename != "" }) {
		t.Error("the profile contains file paths")
	}
}
