package passes

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/internal/dev/budget"
	"github.com/fitzwire/fitz/internal/dev/change"
	"github.com/fitzwire/fitz/internal/dev/languages"
)

// Snapshot is the content of a source tree at one time. Its keys contain no path or time, so all clones agree.
type Snapshot struct {
	root, machine string
	files         []file // sorted by name
}

type file struct {
	name, digest string
	modified     int64 // in Unix nanoseconds
}

// Take reads every file below root that git does not ignore. The machine is what Machine returns.
func Take(ctx context.Context, root, machine string) (Snapshot, error) {
	names, err := change.Files(ctx, root, "--cached", "--others")
	if err != nil {
		return Snapshot{}, err
	}
	slices.Sort(names)
	s := Snapshot{root: root, machine: machine}
	for _, name := range slices.Compact(names) {
		f, err := readFile(root, name)
		if errors.Is(err, fs.ErrNotExist) {
			continue // it was removed, which is not committed yet
		} else if err != nil {
			return Snapshot{}, err
		}
		s.files = append(s.files, f)
	}
	return s, nil
}

func readFile(root, name string) (file, error) {
	path := filepath.Join(root, name)
	info, err := os.Lstat(path)
	if err != nil {
		return file{}, err
	}
	digest, err := digestOf(path, info)
	return file{name, digest, info.ModTime().UnixNano()}, err
}

func digestOf(path string, info fs.FileInfo) (string, error) {
	if info.Mode()&fs.ModeSymlink != 0 {
		target, err := os.Readlink(path)
		return "link to " + target, err
	}
	content, err := os.ReadFile(path)
	executable := info.Mode()&0o100 != 0
	return fmt.Sprintf("%x %t", sha256.Sum256(content), executable), err
}

// Key identifies a command with its machine and the files that it reads.
func (s Snapshot) Key(command string, reads func(file string) bool) string {
	sum := sha256.New()
	fmt.Fprintf(sum, "%q %q\n", command, s.machine)
	for _, f := range s.files {
		if reads(f.name) {
			fmt.Fprintf(sum, "%s\x00%s\n", f.name, f.digest)
		}
	}
	return fmt.Sprintf("%x", sum.Sum(nil))
}

// CheckUnchanged returns an error if a selected file was added, removed or written since the snapshot. An edit that was
// undone counts too, because a test may have seen it.
func (s Snapshot) CheckUnchanged(ctx context.Context, reads func(file string) bool) error {
	now, err := Take(ctx, s.root, s.machine)
	if err != nil {
		return err
	}
	seen := map[file]int{}
	all := slices.Concat(s.files, now.files)
	for _, f := range all {
		seen[f]++
	}
	for _, f := range all {
		if seen[f] == 1 && reads(f.name) {
			return fmt.Errorf("%s changed during the run", f.name)
		}
	}
	return nil
}

// goSettings are the settings that change what the go command builds or runs.
var goSettings = []string{"GOVERSION", "GOOS", "GOARCH", "GOAMD64", "GOARM64", "GOFLAGS", "GOEXPERIMENT", "CGO_ENABLED"}

// Machine describes the inputs outside the source tree: the toolchains, and the budget's programs and variables.
func Machine(ctx context.Context, b *budget.Budget) (string, error) {
	settings, err := exec.CommandContext(ctx, "go", append([]string{"env"}, goSettings...)...).Output()
	if err != nil {
		return "", fmt.Errorf("go env: %w", err)
	}
	lines := []string{string(settings)}
	for _, l := range languages.Table {
		for _, tool := range l.Tools {
			if tool.Least != "" {
				version, err := exec.CommandContext(ctx, tool.Name, "--version").Output()
				lines = append(lines, fmt.Sprint(tool.Name, string(version), err)) // a missing one is a state too
			}
		}
	}
	for _, name := range b.Programs {
		lines = append(lines, name+" "+installed(name))
	}
	for _, entry := range slices.Sorted(slices.Values(os.Environ())) {
		name, _, _ := strings.Cut(entry, "=")
		isListed := func(listed string) bool {
			return name == listed || strings.HasSuffix(listed, "_") && strings.HasPrefix(name, listed)
		}
		if slices.ContainsFunc(b.Variables, isListed) && !slices.Contains(ownVariables, name) {
			lines = append(lines, entry)
		}
	}
	return strings.Join(lines, "\n"), ctx.Err()
}

// installed identifies a program by its size and time, because programs share no way to print a version.
func installed(name string) string {
	for _, candidate := range []string{name, "/usr/sbin/" + name} {
		if path, err := exec.LookPath(candidate); err == nil {
			if info, err := os.Stat(path); err == nil {
				return fmt.Sprint(info.Size(), info.ModTime().UnixNano())
			}
		}
	}
	return "missing"
}
