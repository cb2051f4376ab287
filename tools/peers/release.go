package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/fitzwire/fitz/internal/dev/releases"
)

// The last release, with whose broker the rows are compared.
const (
	releaseVersion = "0.4.0"
	releaseCommit  = "6d033310"
)

const (
	// noRelease is the value of --release that leaves the comparison out.
	noRelease = "none"
	// releaseTarget is the least speed of a row, as a part of its speed at the last release.
	releaseTarget = 0.9
)

// buildRelease builds the last release's fitzd from the Git history, and returns its path. The
// program is kept for later runs with the same compiler.
func buildRelease() (program string, err error) {
	compiler, err := exec.Command("go", "env", "GOVERSION", "CGO_ENABLED").Output()
	if err != nil {
		return "", fmt.Errorf("go env: %w", err)
	}
	program = filepath.Join(brokerFolder, "fitzd-"+releaseCommit+"-"+strings.Join(strings.Fields(string(compiler)), "-"))
	if _, err := os.Stat(program); err == nil {
		return program, nil
	}
	tree, err := os.MkdirTemp("", tempPrefix)
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(tree)) }()
	if err := releases.Unpack(".", releaseCommit, tree); err != nil {
		return "", fmt.Errorf("%w; --release %s leaves the comparison out", err, noRelease)
	}
	if _, err := os.Stat(filepath.Join(tree, releases.BrokerProfile)); errors.Is(err, fs.ErrNotExist) {
		return program, buildUnguided(tree, program)
	}
	return program, buildShipped(tree, program)
}

// withBroker returns a setup that starts another fitzd. Its clients stay those of the source tree.
func withBroker(program string, ours setup) setup {
	return func(b *bench) (*load, error) {
		current := b.broker
		defer func() { b.broker = current }()
		b.broker = program
		return ours(b)
	}
}

// againstRelease returns the result with the last release as its peer.
func (r result) againstRelease() result {
	return result{claim: claim{Timed: r.Timed}, Ours: r.Ours, Theirs: r.Released}
}

// Slower reports whether the row is more than a tenth slower than at the last release.
func (r result) Slower() bool {
	return len(r.Released) > 0 && r.speed(median(r.againstRelease().ratios())) < releaseTarget
}

// ReleaseRatio returns Fitz divided by the last release, or a dash and why there is no figure.
func (r result) ReleaseRatio() string {
	switch {
	case len(r.Released) > 0:
		return r.againstRelease().Ratio()
	case r.NoRelease != "":
		return "– " + r.NoRelease
	}
	return "– not measured"
}
