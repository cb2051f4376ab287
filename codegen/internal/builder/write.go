package builder

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing/fstest"

	"github.com/fitzwire/fitz/codegen/output"
)

// installed matches the folders in which the SDKs' toolchains keep dependencies and builds, and which they update.
var installed = regexp.MustCompile(`^(\.task|(generated|sdk-templates)/.*/(node_modules|dist|target|artifacts|bin|obj))$`)

// Write makes TreeDir the source tree with the given generated files, and removes everything else from it. The files
// and folders of besideSource are also written to sdk-templates/, where the SDKs' drivers are built.
func (r *Repository) Write(generated []output.File, besideSource []string) error {
	want := maps.Clone(r.merged)
	maps.DeleteFunc(want, func(name string, _ *fstest.MapFile) bool { return strings.HasPrefix(name, "generated/") })
	for _, f := range generated {
		file := &fstest.MapFile{Data: f.Content, Mode: 0o644}
		want["generated/"+f.Path] = file
		if slices.ContainsFunc(besideSource, func(name string) bool { return strings.HasPrefix(f.Path+"/", name+"/") }) {
			want["sdk-templates/"+f.Path] = file
		}
	}
	// With a copy, go test and fitz-conformance would run the code of the last build. Windows reserves links for
	// administrators, and go:embed rejects them.
	for name := range r.own {
		if runtime.GOOS != "windows" && (path.Ext(name) == ".go" || strings.HasPrefix(name, scenariosDir)) {
			target := strings.Repeat("../", strings.Count(path.Join(TreeDir, name), "/")) + name
			want[name] = &fstest.MapFile{Data: []byte(target), Mode: fs.ModeSymlink}
		}
	}
	if err := makeWorkDir(TreeDir); err != nil {
		return err
	}
	if err := prune(want); err != nil {
		return err
	}
	return create(want)
}

// makeWorkDir creates a folder in workDir, which git ignores. It rejects a link, whose target would be emptied.
func makeWorkDir(dir string) error {
	for _, name := range []string{workDir, dir} {
		if info, err := os.Lstat(name); err == nil && !info.IsDir() {
			return fmt.Errorf("%s is a file or a link, and fitzgen needs a folder of its own there; remove it", name)
		}
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return output.Replace(workDir, output.File{Path: ".gitignore", Content: []byte("*\n")})
}

// prune removes from TreeDir what differs from want, and from want what TreeDir already has. It trusts no record of
// an earlier run, so it also repairs an interrupted one.
func prune(want fstest.MapFS) error {
	folders := map[string]bool{".": true}
	for name := range want {
		for dir := path.Dir(name); !folders[dir]; dir = path.Dir(dir) {
			folders[dir] = true
		}
	}
	return fs.WalkDir(os.DirFS(TreeDir), ".", func(name string, entry fs.DirEntry, err error) error {
		place := filepath.Join(TreeDir, name)
		switch {
		case err != nil, entry.IsDir() && folders[name]:
			return err
		case !entry.IsDir() && isCurrent(place, entry.Type(), want[name]):
			delete(want, name)
			return nil
		case !entry.IsDir():
			return os.Remove(place)
		case !installed.MatchString(name):
			if err := os.RemoveAll(place); err != nil {
				return err
			}
		}
		return fs.SkipDir
	})
}

func isCurrent(place string, kind fs.FileMode, want *fstest.MapFile) bool {
	if want == nil || kind != want.Mode.Type() {
		return false
	}
	if kind == fs.ModeSymlink {
		target, err := os.Readlink(place)
		return err == nil && target == string(want.Data)
	}
	data, err := os.ReadFile(place)
	return err == nil && bytes.Equal(data, want.Data)
}

// create writes files that TreeDir lacks.
func create(files fstest.MapFS) (err error) {
	root, err := os.OpenRoot(TreeDir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, root.Close()) }()
	for name, file := range files {
		err := root.MkdirAll(path.Dir(name), 0o755)
		if err == nil && file.Mode.IsRegular() {
			err = root.WriteFile(name, file.Data, file.Mode)
		} else if err == nil {
			err = root.Symlink(string(file.Data), name)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", TreeDir, err)
		}
	}
	return nil
}
