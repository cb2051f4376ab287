package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/internal/dev/budget"
	"github.com/fitzwire/fitz/internal/dev/golist"
)

const (
	// growth is how far the sum of all objects may exceed the recorded one.
	growth = 1.05
	// A package below shortLines that compiles to over largeMegabytes is probably compiling the generic types of
	// another (go.dev/issue/56718).
	shortLines     = 1000
	largeMegabytes = 5
)

// object is what the compiler writes for a package.
type object struct {
	name      string // below the module, and with _test for an external test; empty for another module's
	lines     int
	megabytes float64
}

// listObjects compiles all packages, their tests and their dependencies, unless Go has cached them.
func listObjects(ctx context.Context) ([]object, error) {
	entries, err := golist.Packages[struct {
		ImportPath, Dir, Export string
		GoFiles                 []string
		Module                  struct {
			Path string
			Main bool
		}
	}](ctx, ".", "-export", "-test", "-deps", "-json=ImportPath,Dir,Export,GoFiles,Module", "./...")
	if err != nil {
		return nil, err
	}
	var objects []object
	for _, entry := range entries {
		if entry.Export == "" {
			continue // unsafe, or a package that has only tests
		}
		info, err := os.Stat(entry.Export)
		if err != nil {
			return nil, err
		}
		o := object{megabytes: float64(info.Size()) / 1e6}
		path, _, _ := strings.Cut(entry.ImportPath, " ")
		if entry.Module.Main && !strings.HasSuffix(path, ".test") {
			o.name = strings.TrimPrefix(path, entry.Module.Path+"/")
			if o.lines, err = countLines(entry.Dir, entry.GoFiles); err != nil {
				return nil, err
			}
		}
		objects = append(objects, o)
	}
	return objects, nil
}

func countLines(dir string, files []string) (lines int, err error) {
	for _, name := range files {
		source, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return 0, err
		}
		lines += bytes.Count(source, []byte("\n"))
	}
	return lines, nil
}

// checkObjects returns a line for each limit that the objects exceed.
func checkObjects(out io.Writer, limits budget.Objects, objects []object) (faults []string) {
	var sum float64
	for _, o := range objects {
		sum += o.megabytes
		if o.name != "" && o.lines < shortLines && o.megabytes > largeMegabytes && !slices.Contains(limits.Large, o.name) {
			faults = append(faults, fmt.Sprintf("%s has %d lines and compiles to %.1f MB: a type that it uses reaches "+
				"generic types, which an interface would hide", o.name, o.lines, o.megabytes))
		}
	}
	faults = slices.Compact(slices.Sorted(slices.Values(faults))) // a package is compiled again for some tests
	fmt.Fprintf(out, "note: objects have %.0f MB, and the budget %.0f\n", sum, limits.Megabytes)
	if sum > limits.Megabytes*growth {
		faults = append(faults, fmt.Sprintf("all packages and tests compile to %.0f MB, over 5%% more than the recorded %.0f",
			sum, limits.Megabytes))
	}
	return faults
}
