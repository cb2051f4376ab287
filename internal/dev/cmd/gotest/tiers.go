package main

import (
	"bytes"
	"context"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/internal/dev/golist"
)

// directive declares a tier: the package's above the package clause of a test file, and a test's in its doc comment.
const directive = "//fitz:tier"

const (
	programs   = "programs"   // a package that runs whole programs, or a test that skips under -short
	full       = "full"       // a package that only runs where a task names it
	sequential = "sequential" // a package that starts no goroutine
	bulky      = "bulky"      // a test that is too slow or too large for the race detector
	upgrade    = "upgrade"    // a test of the upgrade from the last release, which CI always runs
)

// concurrentTrees contain the packages that the race detector tests.
var concurrentTrees = []string{"broker/", "fitztest/", "generated/go/fitz/", "sdk-templates/"}

// bulkyTrees contain the packages whose own tests all count as bulky. They drive one domain on a virtual clock, or start
// a program. The race detector sees their code under concurrent clients in the tests of the whole broker and the Go SDK.
var bulkyTrees = []string{
	"broker/attachment/", "broker/cmd/", "broker/commit/", "broker/consumer/", "broker/families/", "broker/httpapi/endpoint/",
	"broker/internal/datafixture/", "broker/kv/", "broker/queue/", "broker/schedule/", "broker/stream/",
}

type testPackage struct {
	importPath string
	dir        string // relative to the module, with a trailing slash
	tier       string
	tests      []test
	shortened  bool // it calls testing.Short
	bubbles    bool // it uses testing/synctest
}

type test struct{ name, tier, file, source string }

func (p *testPackage) concurrent() bool { return p.tier != sequential && p.below(concurrentTrees) }

func (p *testPackage) isBulky(t test) bool { return t.tier == bulky || p.below(bulkyTrees) }

func (p *testPackage) below(trees []string) bool {
	return slices.ContainsFunc(trees, func(tree string) bool { return strings.HasPrefix(p.dir, tree) })
}

// loadPackages reads the tests of the module in dir.
func loadPackages(ctx context.Context, dir string) ([]*testPackage, error) {
	entries, err := golist.Packages[struct {
		ImportPath                string
		Module                    struct{ Path string }
		TestGoFiles, XTestGoFiles []string
	}](ctx, dir, "-find", "-json=ImportPath,Module,TestGoFiles,XTestGoFiles", "./...")
	if err != nil {
		return nil, err
	}
	var packages []*testPackage
	for _, entry := range entries {
		p := &testPackage{importPath: entry.ImportPath, dir: strings.TrimPrefix(entry.ImportPath+"/", entry.Module.Path+"/")}
		for _, name := range slices.Concat(entry.TestGoFiles, entry.XTestGoFiles) {
			if err := p.read(filepath.Join(dir, p.dir, name)); err != nil {
				return nil, err
			}
		}
		packages = append(packages, p)
	}
	return packages, nil
}

var (
	testName  = regexp.MustCompile(`^(Test|Fuzz|Example)`)
	shortSkip = regexp.MustCompile(`testing\.Short\(\).*\n.*\.Skip`)
)

// read adds the tests and declarations of one file.
func (p *testPackage) read(name string) error {
	source, err := os.ReadFile(name)
	if err != nil {
		return err
	}
	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, name, source, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	p.shortened = p.shortened || bytes.Contains(source, []byte("testing.Short()"))
	p.bubbles = p.bubbles || slices.ContainsFunc(file.Imports, func(i *ast.ImportSpec) bool { return i.Path.Value == `"testing/synctest"` })

	documented := map[*ast.CommentGroup]int{} // index in p.tests
	for _, declaration := range file.Decls {
		f, ok := declaration.(*ast.FuncDecl)
		if !ok || f.Recv != nil || f.Name.Name == "TestMain" || !testName.MatchString(f.Name.Name) {
			continue
		}
		t := test{name: f.Name.Name, file: filepath.ToSlash(name)}
		t.source = string(source[f.Pos()-file.FileStart : f.End()-file.FileStart])
		if shortSkip.MatchString(t.source) {
			t.tier = programs
		}
		documented[f.Doc] = len(p.tests)
		p.tests = append(p.tests, t)
	}
	for _, group := range file.Comments {
		i, ofTest := documented[group]
		for _, comment := range group.List {
			rest, found := strings.CutPrefix(comment.Text, directive)
			switch tier := strings.TrimSpace(rest); {
			case !found:
			case ofTest && (tier == upgrade || tier == bulky && p.tests[i].tier == ""):
				p.tests[i].tier = tier
			case group.Pos() < file.Package && p.tier == "" && slices.Contains([]string{programs, full, sequential}, tier):
				p.tier = tier
			default:
				return fmt.Errorf("%s: invalid tier %q: a package declares one of programs, full and sequential, "+
					"a test may declare upgrade, and one that runs under -short bulky", positions.Position(comment.Pos()), tier)
			}
		}
	}
	return nil
}
