package kit

import (
	"context"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"runtime"
)

// SuiteFolder is the folder beside a release's runner that holds the suite.
const SuiteFolder = "suite"

// runnerFolder returns the folder of the running program, after symbolic links.
func runnerFolder() (string, error) {
	self, err := os.Executable()
	if err != nil {
		return "", err
	}
	self, err = filepath.EvalSymlinks(self)
	return filepath.Dir(self), err
}

// FindSuite returns the source tree that contains dir, or else the suite that comes with the running program.
func FindSuite(dir string) (string, error) {
	root, notFound := FindRoot(dir)
	if notFound == nil {
		return root, nil
	}
	folder, err := runnerFolder()
	if err != nil {
		return "", err
	}
	root = filepath.Join(folder, SuiteFolder)
	if !holdsSpec(root) {
		return "", fmt.Errorf("there is no suite in %s, and %w", root, notFound)
	}
	return root, nil
}

func holdsSpec(root string) bool {
	_, err := os.Stat(filepath.Join(root, "spec", "fitz.yaml"))
	return err == nil
}

// HasSources reports whether programs can be built from the tree. A release's suite has only data.
func (t *Tree) HasSources() bool {
	_, err := os.Stat(filepath.Join(t.Root, "go.mod"))
	return err == nil
}

// Broker returns the path of fitzd or fitzd-test, by its package. It builds the program into a folder if the tree has
// sources, and otherwise finds it beside the running program, where a release has it.
func (t *Tree) Broker(ctx context.Context, into, pkg string, tags ...string) (string, error) {
	if t.HasSources() {
		return t.Build(ctx, into, pkg, tags...)
	}
	folder, err := runnerFolder()
	if err != nil {
		return "", err
	}
	name := filepath.Join(folder, path.Base(pkg))
	if runtime.GOOS == "windows" {
		name += ".exe"
	}
	if _, err := os.Stat(name); err != nil {
		return "", fmt.Errorf("%s has no sources to build a broker from, and %w; unpack the release's whole archive, or name the broker", t.Root, err)
	}
	return name, nil
}
