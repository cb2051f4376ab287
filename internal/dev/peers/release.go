package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/internal/dev/releases"
)

// The last release, with whose broker the rows are compared.
const (
	releaseVersion = "0.5.0"
	releaseCommit  = "9ace9ad5"
)

const (
	// noRelease is the value of --release that leaves the comparison out.
	noRelease = "none"
	// leastSpeed is that of a row, as a part of its speed at the last release.
	leastSpeed = 0.9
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
		defer b.useBroker(program)()
		return ours(b)
	}
}

// useBroker makes the bench start another fitzd, until undo is called.
func (b *bench) useBroker(program string) (undo func()) {
	current := b.broker
	b.broker = program
	return func() { b.broker = current }
}

// againstRelease returns the result with the last release as its peer.
func (r result) againstRelease() result {
	return result{claim: claim{Timed: r.Timed}, Ours: r.Ours, Theirs: r.Released}
}

// Slower reports whether the row is more than a tenth slower than at the last release.
func (r result) Slower() bool {
	return len(r.Released) > 0 && r.speed(median(r.againstRelease().ratios())) < leastSpeed
}

var errSlower = errors.New("over a tenth slower than " + releaseVersion + ", also when repeated")

// confirmSpeed measures a group of rows, and once more if one is slower than at the last release, because two
// starts of one build can differ that much. It returns the latest results, and errSlower for each row that was
// slower both times.
func confirmSpeed(measure func() ([]result, error)) ([]result, error) {
	first, err := measure()
	if err != nil || !slices.ContainsFunc(first, result.Slower) {
		return first, err
	}
	for _, r := range first {
		r.print()
	}
	fmt.Println("repeating with new processes")
	second, err := measure()
	for i, r := range second {
		if r.Slower() && first[i].Slower() {
			err = errors.Join(err, fmt.Errorf("%s is %w: %s", r.Name, errSlower, r.ReleaseRatio()))
		}
	}
	return second, err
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
