package doctest

import (
	"go/parser"
	"os"
	"slices"
	"testing"
)

// confined lists the only importers of Raft and of the packages that link it, whatever the import table allows.
var confined = map[string][]string{
	"go.etcd.io/raft/...":     {"broker/cluster/replica"},
	"broker/cluster/replica":  {"broker/cluster", "broker/cluster/filesync"},
	"broker/cluster/filesync": {"broker/cluster"},
	"broker/cluster":          {"broker/internal/program", "internal/dev/peers"},
	"broker/internal/program": {"broker/cmd/..."},
}

// One package talks to Raft, so its tests see all that Raft carries (invariant 10). Only the broker programs link it, so an
// embedded broker does not.
func TestOnlyTheReplicaImportsRaft(t *testing.T) {
	packages, err := sources(os.DirFS(root), judgedTrees, parser.ImportsOnly)
	if err != nil {
		t.Fatal(err)
	}
	for target, importers := range confined {
		used := false
		for name, files := range packages {
			for file, parsed := range files {
				imports, err := importsOf(parsed)
				if err != nil {
					t.Fatal(err)
				}
				if !slices.ContainsFunc(imports, func(imported string) bool { return meansPackage(target, imported) }) {
					continue
				}
				used = true
				if !slices.ContainsFunc(importers, func(p string) bool { return meansPackage(p, name) }) {
					t.Errorf("%s/%s imports %s, which only %s may", name, file, target, importers)
				}
			}
		}
		if !used {
			t.Errorf("no package imports %s", target)
		}
	}
}
