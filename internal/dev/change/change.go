// Package change finds what differs between a revision of a source tree and its working tree.
package change

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
)

// Auto is the revision that Since finds by itself: where the current branch left main, and for main itself the commit
// before.
const Auto = "auto"

// ErrNoHistory means that there is nothing to compare the tree with: it is no repository, or one without history.
var ErrNoHistory = errors.New("there is no history to compare with")

// Since returns the files that differ between a revision and the working tree: changed, added and removed ones, below
// root, with slashes; those that are not tracked yet included. It also returns the revision, which Auto stands for. The
// error is ErrNoHistory for Auto when there is no such revision.
func Since(ctx context.Context, root, revision string) (files []string, since string, err error) {
	if revision == Auto {
		if revision, err = base(ctx, root); err != nil {
			return nil, "", err
		}
	}
	changed, err := git(ctx, root, "diff", "--name-only", "--no-renames", "-z", revision, "--")
	if err != nil {
		return nil, "", err
	}
	added, err := Files(ctx, root, "--others")
	return append(split(changed), added...), revision, err
}

// Files returns the files that git lists with these options, without those that it ignores.
func Files(ctx context.Context, root string, options ...string) ([]string, error) {
	list, err := git(ctx, root, append([]string{"ls-files", "--exclude-standard", "-z"}, options...)...)
	return split(list), err
}

func split(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == 0 })
}

// Before returns a file as it was at a revision.
func Before(ctx context.Context, root, revision, file string) (string, error) {
	return git(ctx, root, "show", revision+":"+file)
}

// Head returns the hash of the current commit. The error is ErrNoHistory if there is none.
func Head(ctx context.Context, root string) (string, error) {
	head, err := git(ctx, root, "rev-parse", "HEAD")
	if err != nil {
		return "", errors.Join(ErrNoHistory, err)
	}
	return strings.TrimSpace(head), nil
}

// base is the revision that Auto means.
func base(ctx context.Context, root string) (string, error) {
	head, err := Head(ctx, root)
	if err != nil {
		return "", err
	}
	for _, main := range []string{"origin/main", "main"} {
		fork, err := git(ctx, root, "merge-base", "HEAD", main)
		if err == nil && strings.TrimSpace(fork) != head {
			return strings.TrimSpace(fork), nil
		}
	}
	before, err := git(ctx, root, "rev-parse", "HEAD~1")
	if err != nil {
		return "", errors.Join(ErrNoHistory, err)
	}
	return strings.TrimSpace(before), nil
}

func git(ctx context.Context, root string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, "git", args...)
	cmd.Dir = root
	var out, complaint bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &complaint
	if err := cmd.Run(); err != nil {
		return "", fmt.Errorf("git %s: %w: %s", strings.Join(args, " "), err, strings.TrimSpace(complaint.String()))
	}
	return out.String(), nil
}
