package releases

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// Cached returns a folder with what build makes of a release of the repository at root. The folder is kept in the
// user's cache directory by commit, Go version, platform and name, so change the name when build makes other files.
// If it is missing, build gets the release's source tree and an empty folder to fill.
func Cached(root string, r Release, name string, build func(tree, into string) error) (folder string, err error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	compiler, err := exec.Command("go", "env", "GOVERSION", "GOOS", "GOARCH").Output()
	if err != nil {
		return "", fmt.Errorf("go env: %w", err)
	}
	parent := filepath.Join(cache, "fitz", "releases", r.Commit+"-"+strings.Join(strings.Fields(string(compiler)), "-"))
	folder = filepath.Join(parent, name)
	if _, err := os.Stat(folder); err == nil {
		return folder, nil
	}
	if err := os.MkdirAll(parent, 0o755); err != nil {
		return "", err
	}
	work, err := os.MkdirTemp(parent, "partial-")
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(work)) }()
	tree, into := filepath.Join(work, "tree"), filepath.Join(work, name)
	if err := errors.Join(os.Mkdir(tree, 0o755), os.Mkdir(into, 0o755)); err != nil {
		return "", err
	}
	if err := Unpack(root, r.Commit, tree); err != nil {
		return "", err
	}
	if err := build(tree, into); err != nil {
		return "", fmt.Errorf("building release %s: %w", r.Version, err)
	}
	if err := os.Rename(into, folder); err != nil {
		if _, missing := os.Stat(folder); missing != nil { // otherwise another process has built it meanwhile
			return "", err
		}
	}
	return folder, nil
}
