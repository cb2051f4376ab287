package main

import (
	"context"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/fitzwire/fitz/internal/dev/budget"
	"github.com/fitzwire/fitz/internal/dev/golist"
	"github.com/fitzwire/fitz/internal/dev/passes"
	"github.com/fitzwire/fitz/internal/dev/skips"
)

// reuse finds and records the passes of single packages of the module in the working directory.
type reuse struct {
	run   *passes.Run
	reads map[string]func(file string) bool // by package

	asked, reused int // packages
}

func newReuse(ctx context.Context, packages []*testPackage) (*reuse, error) {
	run, err := passes.Begin(ctx)
	if err != nil {
		return nil, err
	}
	r := &reuse{run: run, reads: map[string]func(string) bool{}}
	graph, err := loadGraph(ctx)
	if err != nil {
		return nil, err
	}
	for _, p := range packages {
		r.reads[p.importPath] = inputsOf(p, graph, run.Budget.InputsOf(p.dir), anyCode)
	}
	return r, nil
}

// node is a package of this module. Other modules are pinned by go.sum.
type node struct {
	ImportPath                         string
	Module                             struct{ Path string }
	Imports, TestImports, XTestImports []string
	EmbedFiles                         []string
}

func (n node) dir() string { return strings.TrimPrefix(n.ImportPath+"/", n.Module.Path+"/") }

func loadGraph(ctx context.Context) (map[string]node, error) {
	nodes, err := golist.Packages[node](ctx, ".", "-e",
		"-json=ImportPath,Module,Imports,TestImports,XTestImports,EmbedFiles", "./...")
	graph := map[string]node{}
	for _, n := range nodes {
		graph[n.ImportPath] = n
	}
	return graph, err
}

// reachesOtherCode lists the imports with which a test can depend on Go files that it does not link: it may build and
// start a program, or parse source.
var reachesOtherCode = []string{"os/exec", "go/parser"}

// reach says which Go files count as inputs of a package's tests.
type reach int

const (
	linkedCode reach = iota // those that the tests link
	anyCode                 // also those that the tests may build or parse
)

// inputsOf returns the test for the files that can affect a package's tests. What they link always counts, as do the
// package's own files, except an embedded file that the budget ignores by its whole name. The budget decides about the rest.
// Other Go files count only with anyCode, and where the budget ignores anything, only if the tests can reach them.
func inputsOf(p *testPackage, graph map[string]node, declared budget.Inputs, code reach) func(file string) bool {
	own := graph[p.importPath]
	seen, linked, embedded := map[string]bool{}, map[string]bool{}, map[string]bool{}
	for todo := slices.Concat([]string{p.importPath}, own.TestImports, own.XTestImports); len(todo) > 0; todo = todo[1:] {
		n, isOurs := graph[todo[0]]
		if isOurs && !seen[todo[0]] {
			linked[path.Clean(n.dir())] = true
			for _, file := range n.EmbedFiles {
				embedded[n.dir()+file] = !slices.Contains(declared.Ignores, n.dir()+file)
			}
			todo = append(todo, n.Imports...)
		} else if dir, found := strings.CutPrefix(todo[0], own.Module.Path+"/"); found {
			linked[dir] = true // it may have been deleted, which breaks the tests
		}
		seen[todo[0]] = true
	}
	reachesAll := len(declared.Ignores) == 0 || slices.ContainsFunc(reachesOtherCode, func(name string) bool { return seen[name] })
	return func(file string) bool {
		isGo := strings.HasSuffix(file, ".go")
		switch {
		case path.Dir(file) == path.Clean(p.dir), strings.HasPrefix(file, p.dir+"testdata/"), embedded[file]:
			return true
		case isGo && linked[path.Dir(file)] && !strings.HasSuffix(file, "_test.go"):
			return true
		case isGo && (code == linkedCode || !reachesAll):
			return budget.Matches(declared.Reads, file)
		}
		return declared.Has(file)
	}
}

// key identifies what a call runs of one package, with its inputs.
func (r *reuse) key(c call, pkg string) string {
	return r.run.Key(fmt.Sprintf("%s %q %q", pkg, c.flags, c.tests[pkg]), r.reads[pkg])
}

// without returns the call's packages that have no pass, and prints the others with their skips.
func (r *reuse) without(out io.Writer, c call) (left []string) {
	for _, pkg := range c.packages {
		r.asked++
		pass, found := r.run.Find(r.key(c, pkg))
		if !found {
			left = append(left, pkg)
			continue
		}
		r.reused++
		fmt.Fprintf(out, "ok  \t%s\t(reused)\n", pkg)
		for _, skip := range pass.Skips {
			fmt.Fprintln(out, skips.Prefix+skip)
		}
	}
	return left
}

// record saves a package's pass at once, so that it lasts even if the run is stopped later.
func (r *reuse) record(ctx context.Context, out io.Writer, c call, pkg string, skipped []string) {
	err := r.run.Record(ctx, pkg, r.key(c, pkg), r.reads[pkg], passes.Pass{At: time.Now(), Skips: skipped})
	if err != nil {
		fmt.Fprintf(out, "the pass of %s was not recorded: %v\n", pkg, err)
	}
}

// forget removes the earlier pass of a package that has failed with the same inputs.
func (r *reuse) forget(out io.Writer, c call, pkg string) {
	if err := r.run.Forget(r.key(c, pkg)); err != nil {
		fmt.Fprintf(out, "note: the earlier pass of %s remains: %v\n", pkg, err)
	}
}
