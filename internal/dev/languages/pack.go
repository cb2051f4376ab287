package languages

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// Packing is how the packages that are published are made, in a temporary copy of Generated.
type Packing struct {
	Borrowed string     // file or folder of Folder that the copy needs; may be empty
	Commands [][]string // in the copy, after Install; $copy and $root are its path and that of the source tree
	Output   string     // folder of the copy into which they write
	Packages []Package
}

// Package is one kind of file that is published.
type Package struct {
	Pattern  string // of the name, in which $version is the version
	Count    int    // of such files
	Manifest string // pattern of the name of the file inside that has the version
}

// Find returns those of the names that are packages of this kind and version. It is an error if there are not Count.
func (p Package) Find(names []string, version string) ([]string, error) {
	pattern := strings.ReplaceAll(p.Pattern, "$version", version)
	found := slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		fits, _ := path.Match(pattern, name) // a bad pattern finds nothing
		return !fits
	})
	if len(found) != p.Count {
		return nil, fmt.Errorf("%d files are named %s, want %d", len(found), pattern, p.Count)
	}
	return found, nil
}

// Pack writes the packages of the SDK, which must have this version, into the folder out. It returns their paths in the
// order of Packages. Log gets a line before everything that takes long.
func (l *Language) Pack(ctx context.Context, root, version, out string, log io.Writer) ([]string, error) {
	if l.Packing.Commands == nil {
		return nil, nil
	}
	work, err := os.MkdirTemp("", "fitz-pack-")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(work) }()
	if err := l.packIn(ctx, root, version, work, log); err != nil {
		return nil, err
	}
	made := filepath.Join(work, l.Packing.Output)
	names, err := fs.Glob(os.DirFS(made), "*")
	if err != nil {
		return nil, err
	}
	var paths []string
	for _, p := range l.Packing.Packages {
		found, err := p.Find(names, version)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", l.Name, err)
		}
		for _, name := range found {
			if err := copyFile(made, out, name); err != nil {
				return nil, err
			}
			paths = append(paths, filepath.Join(out, name))
		}
	}
	return paths, nil
}

// packIn copies the generated package into the folder work and runs the commands there.
func (l *Language) packIn(ctx context.Context, root, version, work string, log io.Writer) error {
	root, err := filepath.Abs(root)
	if err != nil {
		return err
	}
	folder := filepath.Join(root, l.Folder())
	if err := l.InstallPackages(ctx, root, log); err != nil {
		return err
	}
	fmt.Fprintf(log, "%s: packing the SDK\n", l.Name)
	if err := os.CopyFS(work, os.DirFS(filepath.Join(root, l.Generated()))); err != nil {
		return err
	}
	if err := l.packageReadme(work, version); err != nil {
		return err
	}
	if err := borrow(folder, work, l.Packing.Borrowed); err != nil {
		return err
	}
	paths := strings.NewReplacer("$root", root, "$copy", work)
	for _, command := range l.Packing.Commands {
		var args []string
		for _, word := range command {
			args = append(args, paths.Replace(word))
		}
		if err := quietly(ctx, work, args); err != nil {
			return err
		}
	}
	return nil
}

// borrow links a folder, which may be large, and copies a file, which a command may change.
func borrow(from, to, name string) error {
	if name == "" {
		return nil
	}
	if info, err := os.Stat(filepath.Join(from, name)); err == nil && info.IsDir() {
		return os.Symlink(filepath.Join(from, name), filepath.Join(to, name))
	}
	return copyFile(from, to, name)
}

// copyFile copies a file from one folder into another.
func copyFile(from, to, name string) error {
	content, err := os.ReadFile(filepath.Join(from, name))
	if err != nil {
		return err
	}
	if err := os.MkdirAll(to, 0o755); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(to, name), content, 0o644)
}
