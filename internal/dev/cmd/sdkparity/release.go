package main

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/load"
	"github.com/fitzwire/fitz/internal/dev/releases"
)

const (
	rootModule    = "github.com/fitzwire/fitz"
	releasedSpecs = "spec/released"
	fixtureWriter = "broker/internal/datafixture"
	// checkouts has a folder for each commit that is being recorded. A run that is partial, or fails once it has
	// started to build, leaves its builds there for the next.
	checkouts = ".task/record"
)

var versionForm = regexp.MustCompile(`^(0|[1-9]\d{0,8})(\.(0|[1-9]\d{0,8})){2}$`)

// release records a commit in the working tree. Its SDKs' APIs, spec and scaffold replace those of the release before,
// and its data fixtures join the others. The revision defaults to HEAD, and the version to that of the commit.
func (c *command) release(ctx context.Context, revision, version string) error {
	list, err := releases.Read(".")
	if err != nil {
		return err
	}
	commit, err := resolve(ctx, revision)
	if err != nil {
		return err
	}
	tree := filepath.Join(checkouts, commit)
	if err := checkOut(ctx, commit, tree); err != nil {
		return err
	}
	spec, err := load.Wire(os.DirFS(filepath.Join(tree, "spec")), "fitz.yaml")
	if err != nil {
		return errors.Join(fmt.Errorf("the spec of %.8s: %w", commit, err), os.RemoveAll(tree))
	}
	r, err := identify(list, commit, version, spec.Version)
	if err != nil {
		return errors.Join(err, os.RemoveAll(tree))
	}
	fmt.Fprintf(c.out, "recording %.8s as %s, in %s\n", commit, r.Version, tree)
	c.recording = true
	apis, err := c.readCheckout(ctx, tree, spec.Version)
	if err != nil {
		return err
	}
	broken, err := c.guardCandidate(ctx, tree, list, r, apis)
	if err != nil {
		return err
	}
	if len(broken) > 0 {
		return fmt.Errorf("%.8s breaks the release before it, so nothing was written:\n  %s", commit, strings.Join(broken, "\n  "))
	}
	if err := c.writeSpec(r, spec.Sources); err != nil {
		return err
	}
	if err := c.removeOthers(releasedSpecs, r.Version); err != nil {
		return err
	}
	if err := c.write(apis, r.Version); err != nil {
		return err
	}
	if slices.Contains(c.selected(), programs) {
		if err := c.writeFixtures(ctx, tree, r); err != nil {
			return err
		}
		if err := c.writeScaffold(ctx, tree, r.Version); err != nil {
			return err
		}
		if err := c.removeOthers(scaffolds, r.Version); err != nil {
			return err
		}
	}
	if c.only != "" {
		return nil
	}
	return os.RemoveAll(tree)
}

// guardCandidate returns what the checkout of the release r breaks of the release before it. It omits the surfaces that
// an earlier run has compared and recorded.
func (c *command) guardCandidate(
	ctx context.Context, tree string, list []releases.Release, r releases.Release, apis []api,
) ([]string, error) {
	var pending []comparison
	for _, a := range apis {
		version, recorded, err := a.readRecord()
		switch {
		case errors.Is(err, fs.ErrNotExist): // a new SDK
		case err != nil:
			return nil, err
		case version != r.Version:
			pending = append(pending, comparison{a, recorded})
		}
	}
	earlier := slices.DeleteFunc(slices.Clone(list), func(l releases.Release) bool { return l == r })
	isNew := len(earlier) == len(list)
	if len(earlier) == 0 || len(pending) == 0 && !isNew {
		return nil, nil
	}
	return c.compareWith(ctx, earlier[len(earlier)-1], tree, pending, isNew)
}

// removeOthers deletes the folders of other releases from a folder of records.
func (c *command) removeOthers(folder, version string) error {
	entries, err := os.ReadDir(folder)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if e.Name() == version || !versionForm.MatchString(e.Name()) {
			continue
		}
		if err := os.RemoveAll(filepath.Join(folder, e.Name())); err != nil {
			return err
		}
		fmt.Fprintln(c.out, "removed", path.Join(folder, e.Name()))
	}
	return nil
}

// resolve returns the hash of the commit to record. It must be in the history, from which tests build the last release.
func resolve(ctx context.Context, revision string) (string, error) {
	if revision == "" {
		changed, err := gitOutput(ctx, "status", "--porcelain", "--", ".",
			":!"+recordFolder, ":!"+releasedSpecs, ":!"+fixtureWriter+"/testdata", ":!"+scaffolds)
		if err != nil {
			return "", err
		}
		if changed != "" {
			return "", fmt.Errorf("these changes would not be recorded; commit them, or name a commit:\n%s", changed)
		}
		revision = "HEAD"
	}
	commit, err := gitOutput(ctx, "rev-parse", "--verify", "--end-of-options", revision+"^{commit}")
	if err != nil {
		return "", fmt.Errorf("%q is not a commit of this repository: %w", revision, err)
	}
	commit = strings.TrimSpace(commit)
	if _, err := gitOutput(ctx, "merge-base", "--is-ancestor", commit, "HEAD"); err != nil {
		return "", fmt.Errorf("%.8s is not in the history of HEAD: %w", commit, err)
	}
	return commit, nil
}

// identify returns the release that a commit is or becomes. A new release has no digest yet.
func identify(list []releases.Release, commit, version, specVersion string) (none releases.Release, _ error) {
	last := list[len(list)-1]
	for _, r := range list {
		switch {
		case r.Commit != commit:
		case r != last || version != "" && version != r.Version:
			return none, fmt.Errorf("%.8s is already recorded as %s", commit, r.Version)
		default:
			return r, nil
		}
	}
	version = cmp.Or(version, specVersion)
	if !versionForm.MatchString(version) {
		return none, fmt.Errorf("%q is not a version such as 1.2.3", version)
	}
	if !older(last.Version, version) {
		return none, fmt.Errorf("%.8s cannot be %s: %s is recorded from %.8s, and a release is never rewritten; "+
			"name that commit to complete its record, or set a later version in spec/fitz.yaml or with --version",
			commit, version, last.Version, last.Commit)
	}
	return releases.Release{Version: version, Commit: commit}, nil
}

// checkOut puts a commit into the folder tree. The SDKs' API readers are those of HEAD, because later checks compare
// their output with the record.
func checkOut(ctx context.Context, commit, tree string) error {
	head, err := gitOutput(ctx, "rev-parse", "HEAD")
	if err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Join(tree, ".git")); err != nil {
		if _, err := gitOutput(ctx, "clone", "--shared", "--no-checkout", ".", tree); err != nil {
			return err
		}
	}
	for _, args := range [][]string{
		{"checkout", "--force", "--detach", commit},
		{"clean", "--force", "-d"}, // keeps the builds, which git ignores
		{"restore", "--source", strings.TrimSpace(head), "--", ":(glob)sdk-templates/*/api/**"},
	} {
		// With --git-dir, a broken checkout cannot make git work on the repository around it.
		if _, err := gitOutput(ctx, append([]string{"-C", tree, "--git-dir=.git"}, args...)...); err != nil {
			return fmt.Errorf("delete %s and try again: %w", tree, err)
		}
	}
	return nil
}

// readCheckout returns the SDKs' APIs of another source tree, whose packages have the given version.
func (c command) readCheckout(ctx context.Context, tree, version string) (apis []api, err error) {
	root, err := os.Getwd()
	if err != nil {
		return nil, err
	}
	if err := os.Chdir(tree); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.Chdir(root)) }()
	c.version = version
	return c.readSDKs(ctx)
}

// writeSpec copies the spec of a new release, and then lists the release. A listed release is left as it is.
func (c *command) writeSpec(r releases.Release, sources map[string][]byte) error {
	folder := path.Join(releasedSpecs, r.Version)
	if r.Digest != "" {
		fmt.Fprintln(c.out, "kept", folder)
		return nil
	}
	sum := sha256.New()
	for _, name := range slices.Sorted(maps.Keys(sources)) {
		sum.Write(sources[name])
		file := filepath.Join(folder, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, sources[name], 0o644)); err != nil {
			return err
		}
	}
	r.Digest = fmt.Sprintf("%x", sum.Sum(nil)[:8])
	if err := releases.Append(".", r); err != nil {
		return err
	}
	fmt.Fprintln(c.out, "wrote", folder, "and", releases.File)
	return nil
}

// writeFixtures builds the release's programs, and has them write their exports, and the data fixtures that their
// format lacks.
func (c *command) writeFixtures(ctx context.Context, tree string, r releases.Release) error {
	fmt.Fprintln(c.out, "building fitzd and fitz for the data fixtures")
	stamp := fmt.Sprintf("-ldflags=-s -w -X %s/internal/version.Commit=%.12s", rootModule, r.Commit)
	build := exec.CommandContext(ctx, "go", "-C", tree, "build", stamp, "-o", "bin/", "./broker/cmd/fitzd", "./tools/cmd/fitz")
	if _, err := output(build); err != nil {
		return err
	}
	text, err := output(exec.CommandContext(ctx, "go", "run", "./"+fixtureWriter, filepath.Join(tree, "bin"), r.Version))
	fmt.Fprint(c.out, text)
	return err
}
