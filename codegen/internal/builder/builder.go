// Package builder builds Fitz with the domains of a user's repository, whose root is the working directory.
//
// A domain changes generated packages that the whole broker shares, so it cannot be only an import. The user's files
// are therefore laid over Fitz's source in memory, under the paths that they have in the repository. The result is
// checked and generated there, and only then written to TreeDir and compiled.
package builder

import (
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path"
	"strings"
	"testing/fstest"

	"gopkg.in/yaml.v3"

	"github.com/fitzwire/fitz/codegen/internal/scaffold"
	"github.com/fitzwire/fitz/codegen/internal/upstream"
	"github.com/fitzwire/fitz/internal/version"
)

// Version is the version of Fitz that this generator belongs to. A test compares it with the spec's.
const Version = "0.6.0"

const (
	workDir = ".fitz"
	gitDir  = workDir + "/git"
	// TreeDir holds Fitz's source, the user's files and everything that is generated from them.
	TreeDir = workDir + "/src"
)

// Repository is a user's files together with Fitz's source.
type Repository struct {
	config *Config
	fitz   *upstream.Tree
	own    fstest.MapFS // the user's files
	merged fstest.MapFS // both, with the extended index
	log    io.Writer
}

// Open reads Fitz's source and the user's files. Progress and warnings go to log.
func Open(c *Config, log io.Writer) (*Repository, error) {
	if c.Fitz != "" && c.Fitz != Version {
		return nil, fmt.Errorf("%s pins Fitz %s, and this is fitzgen %s; install fitzgen %[2]s, or write \"fitz: %[3]s\"",
			ConfigFile, c.Fitz, Version)
	}
	r := &Repository{config: c, log: log}
	err := Step(log, "reading Fitz from "+c.source().String(), func() (err error) {
		r.fitz, err = c.source().Read(func() (string, error) { return gitDir, makeWorkDir(gitDir) })
		return err
	})
	if err != nil {
		return nil, err
	}
	if r.fitz.Untagged {
		fmt.Fprintf(log, "the source has no tag v%s; using that version's commit %.12s\n", c.Fitz, r.fitz.Commit)
	}
	if err := r.checkVersion(); err != nil {
		return nil, err
	}
	if err := r.readOwnFiles(); err != nil {
		return nil, err
	}
	r.merged, err = r.merge(r.own, c.Domains)
	return r, err
}

// ownCommit returns the commit from which this generator was built. It may be a tag, or "unknown".
func ownCommit() string { return version.Of("fitzgen", Version, 0).Commit }

// checkVersion rejects a source whose hand-written code does not belong to what this generator writes.
func (r *Repository) checkVersion() error {
	var index struct{ Version string }
	if err := yaml.Unmarshal(r.fitz.Files[upstream.Index].Data, &index); err != nil || !versionForm.MatchString(index.Version) {
		return fmt.Errorf("the source %s: %s states no version", r.config.source(), upstream.Index)
	}
	if index.Version != Version {
		return fmt.Errorf("the source %s is Fitz %s, and this is fitzgen %s; install fitzgen %[2]s, or name the source of %[3]s",
			r.config.source(), index.Version, Version)
	}
	// All commits between two releases have the same version.
	own := ownCommit()
	if isHash := strings.Trim(own, "0123456789abcdef") == ""; isHash && r.fitz.Commit != "" && !strings.HasPrefix(r.fitz.Commit, own) {
		fmt.Fprintf(r.log, "warning: the source is commit %.12s, and fitzgen was built from %.12s\n", r.fitz.Commit, own)
	}
	return nil
}

// merge returns Fitz's source with more files, and with their domains in its index.
func (r *Repository) merge(files fstest.MapFS, domains []string) (merged fstest.MapFS, err error) {
	merged = maps.Clone(r.fitz.Files)
	maps.Copy(merged, files)
	index := *merged[upstream.Index]
	for _, file := range domains {
		if index.Data, err = scaffold.AppendDomain(index.Data, strings.TrimPrefix(file, "spec/")); err != nil {
			return nil, err
		}
	}
	merged[upstream.Index] = &index
	return merged, nil
}

// Files returns the source tree with the user's domains.
func (r *Repository) Files() fs.FS { return r.merged }

// Locate returns the path under which the user finds a file of Files.
func (r *Repository) Locate(name string) string {
	if r.fitz.Files[name] != nil {
		return path.Join(TreeDir, name)
	}
	return name
}
