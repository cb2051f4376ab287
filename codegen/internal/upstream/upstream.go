// Package upstream reads Fitz's source tree into memory from a git URL, an archive or a checkout.
//
// The result holds only regular files with safe names, so writing it cannot leave the target folder.
package upstream

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing/fstest"

	"github.com/fitzwire/fitz/internal/input"
)

// Index is the path of the spec's index in a source tree.
const Index = "spec/fitz.yaml"

// Placeholder stands for the pinned version in a location.
const Placeholder = "{version}"

// The limits of a source tree, about ten times Fitz's size.
const (
	bytesMax = 512 << 20
	filesMax = 65536
)

// Tree is a source tree.
type Tree struct {
	Files  fstest.MapFS
	Commit string // empty if the source does not record it
	// Untagged is set if a git repository lacks the version's tag, and the version's commit was read instead.
	Untagged bool

	bytes int64
}

// Source says where a source tree is.
type Source struct {
	Location string // a git URL with an optional #REF, or the path of an archive or a checkout
	Version  string // replaces Placeholder, and names the tag of a git URL without a ref
	// Fallback is the version's commit, for a repository that neither tags nor records it. It may be abbreviated, and
	// is ignored if it is not a hash.
	Fallback string
}

var (
	remote      = regexp.MustCompile(`^([a-z][a-z0-9+]+://|[\w.-]+@[\w.-]+:)`)
	archiveName = regexp.MustCompile(`(?i)\.(tar|tar\.gz|tgz|zip)$`)
	credentials = regexp.MustCompile(`(https?://)[^/\s]*@`)
)

// NeedsVersion reports whether the version decides which tree is read.
func (s Source) NeedsVersion() bool {
	return strings.Contains(s.Location, Placeholder) || remote.MatchString(s.Location) && !strings.Contains(s.Location, "#")
}

func (s Source) expanded() string { return strings.ReplaceAll(s.Location, Placeholder, s.Version) }

// String returns the location without the credentials of a URL.
func (s Source) String() string { return redact(s.expanded()) }

func redact(text string) string { return credentials.ReplaceAllString(text, "$1") }

// Read returns the tree. cache is called if a git repository must be fetched, and returns the folder to keep it in.
func (s Source) Read(cache func() (string, error)) (*Tree, error) {
	t := &Tree{Files: fstest.MapFS{}}
	err := s.readInto(t, cache)
	for _, name := range []string{Index, "go.mod", "sdk-templates/go/adapters/go.mod"} {
		if err == nil && t.Files[name] == nil {
			err = fmt.Errorf("it lacks %s; Fitz's whole source is needed, as git clone or git archive gives it", name)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("the source %s: %w", s, err)
	}
	return t, nil
}

func (s Source) readInto(t *Tree, cache func() (string, error)) error {
	location := s.expanded()
	if remote.MatchString(location) {
		return t.readGit(s, cache)
	}
	name, _, err := input.Path(location, os.Getenv) // its warning is about data directories
	if err != nil {
		return err
	}
	switch info, err := os.Stat(name); {
	case errors.Is(err, fs.ErrNotExist):
		return errors.New("no such file or folder; a git URL starts with a scheme such as https:// or file://")
	case err != nil:
		return err
	case info.IsDir():
		return t.readCheckout(name)
	}
	return t.readArchive(name)
}

// add reads one file of a known size.
func (t *Tree) add(name string, info fs.FileInfo, content io.Reader) error {
	if err := t.admit(name, info.Size()); err != nil {
		return err
	}
	data, err := input.ReadAll(content, info.Size()) // which reads to the end, where a zip file verifies its checksum
	if err != nil {
		return fmt.Errorf("%q: %w", name, err)
	}
	t.Files[name] = &fstest.MapFile{Data: data, Mode: 0o644 | info.Mode()&(0o111|fs.ModeSymlink)}
	return nil
}

// admit checks a file's name and counts its size.
func (t *Tree) admit(name string, size int64) error {
	switch {
	case !fs.ValidPath(name) || name == "." || !filepath.IsLocal(name) || strings.Contains(name, `\`):
		return fmt.Errorf("the name %q leads out of the source tree", name)
	case t.Files[name] != nil:
		return fmt.Errorf("it contains %q twice", name)
	case size < 0 || size > bytesMax-t.bytes:
		return fmt.Errorf("with %q it is larger than %d MiB", name, bytesMax>>20)
	case len(t.Files) >= filesMax:
		return fmt.Errorf("it has more than %d files", filesMax)
	}
	t.bytes += size
	return nil
}
