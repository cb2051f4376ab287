// Package releases reads and extends the list of recorded releases, builds from their commits, and reads the deliberate
// breaks since the last one.
package releases

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// File is the path of the list below the root of the source tree.
const File = "spec/released/releases.txt"

// Release is one line of the list.
type Release struct {
	Version string
	Commit  string // the full hash
	Digest  string // the first 8 bytes of the SHA-256 of its spec's wire files, ordered by path
}

// Read returns the releases of the source tree at root, oldest first. A list without a release is an error.
func Read(root string) ([]Release, error) {
	text, err := os.ReadFile(filepath.Join(root, File))
	if err != nil {
		return nil, err
	}
	var list []Release
	for i, line := range strings.Split(string(text), "\n") {
		fields := strings.Fields(line)
		if len(fields) == 0 || strings.HasPrefix(fields[0], "#") {
			continue
		}
		if len(fields) != 3 {
			return nil, fmt.Errorf("%s:%d: want a version, a commit and a digest", File, i+1)
		}
		list = append(list, Release{Version: fields[0], Commit: fields[1], Digest: fields[2]})
	}
	if len(list) == 0 {
		return nil, fmt.Errorf("%s lists no release", File)
	}
	return list, nil
}

// Append adds a release to the list of the source tree at root.
func Append(root string, r Release) error {
	file := filepath.Join(root, File)
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	before := strings.TrimSuffix(string(text), "\n")
	return os.WriteFile(file, fmt.Appendf(nil, "%s\n%s %s %s\n", before, r.Version, r.Commit, r.Digest), 0o644)
}

// Last returns the newest release of the source tree at root.
func Last(root string) (Release, error) {
	list, err := Read(root)
	if err != nil {
		return Release{}, err
	}
	return list[len(list)-1], nil
}

// Since returns the releases of the source tree at root from the given version on, oldest first.
func Since(root, version string) ([]Release, error) {
	list, err := Read(root)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(list, func(r Release) bool { return r.Version == version })
	if i < 0 {
		return nil, fmt.Errorf("%s does not list %s", File, version)
	}
	return list[i:], nil
}

// Unpack writes the files of a commit of the repository at root into the directory dir.
func Unpack(root, commit, dir string) error {
	archive, err := exec.Command("git", "-C", root, "archive", commit).Output()
	if err != nil {
		return fmt.Errorf("git archive %s, which needs the whole history: %w", commit, err)
	}
	tar := exec.Command("tar", "-x", "-f", "-", "-C", dir)
	tar.Stdin = bytes.NewReader(archive)
	if out, err := tar.CombinedOutput(); err != nil {
		return fmt.Errorf("unpack %s: %w\n%s", commit, err, out)
	}
	return nil
}
