package main

import (
	"bytes"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"github.com/fitzwire/fitz/internal/dev/releases"
)

//go:embed equivalents.yaml
var equivalentsFile []byte

// equivalent is an entry of equivalents.yaml, which describes the fields.
type equivalent struct{ Why, Surface, Name, Recorded, Current string }

// storedSample matches the names of the samples that pin an adapter's stored data and its routes.
var storedSample = regexp.MustCompile(` (stored|queued|record|queue|stream|route|results_route)( |$)`)

// comparison is a surface as it is, and as it was released.
type comparison struct {
	api
	released []line
}

// guard returns what the selected surfaces of the working directory break of the last release.
func (c *command) guard(ctx context.Context, sdks []api) (findings []string, err error) {
	last, err := releases.Last(".")
	if err != nil {
		return nil, err
	}
	tags, err := gitOutput(ctx, "tag", "--merged", "HEAD", "--list", "v[0-9]*")
	if err != nil {
		return nil, err
	}
	for tag := range strings.FieldsSeq(tags) {
		if older(last.Version, tag[1:]) {
			findings = append(findings, fmt.Sprintf("the release %s was not recorded; run ./task release:record", tag))
		}
	}
	var all []comparison
	for _, a := range sdks {
		version, recorded, err := a.readRecord()
		switch {
		case err != nil && !errors.Is(err, fs.ErrNotExist):
			return nil, err
		case version != last.Version:
			findings = append(findings, fmt.Sprintf("%s: the API of %s was not recorded; run ./task release:record", a.Name, last.Version))
		default:
			all = append(all, comparison{a, recorded})
		}
	}
	broken, err := c.compareWith(ctx, last, ".", all, slices.Contains(c.selected(), programs))
	return append(findings, broken...), err
}

// compareWith returns what the source tree at root breaks of a release without an upgrade step.
func (c *command) compareWith(
	ctx context.Context, r releases.Release, root string, all []comparison, withPrograms bool,
) (findings []string, _ error) {
	var equivalents []equivalent
	decoder := yaml.NewDecoder(bytes.NewReader(c.equivalents))
	decoder.KnownFields(true)
	if err := decoder.Decode(&equivalents); err != nil && !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("equivalents.yaml: %w", err)
	}
	breaks, err := releases.ReadBreaks(root, r)
	if err != nil {
		return nil, err
	}
	docs, err := releasedDocs(ctx, r)
	if err != nil {
		return nil, err
	}
	words, err := readShownWords(docs)
	if err != nil {
		return nil, err
	}
	if withPrograms {
		one, err := comparePrograms(docs, os.DirFS(root))
		if err != nil {
			return nil, err
		}
		all = append(all, one)
	}
	for _, one := range all {
		found, passed := one.findings(equivalents, words, breaks)
		fmt.Fprintf(c.out, "compatibility: %s: %d lines of %s, %d removed or changed as allowed, %d findings\n",
			one.Name, len(one.released), r.Version, passed, len(found))
		findings = slices.Concat(findings, found, breaks.Unused(one.Name))
	}
	if len(findings) > 0 {
		findings = append(findings, "Restore each name. If users gain from the break, see "+releases.BreaksFile)
	}
	return findings, nil
}

// findings returns the removals and changes that break the promise, and counts the others.
func (c comparison) findings(equivalents []equivalent, words shownWords, breaks *releases.Breaks) (findings []string, passed int) {
	gone := map[string]bool{}
	for _, l := range c.released {
		gone[l.name] = true
	}
	for _, l := range c.lines {
		delete(gone, l.name)
	}
	for _, d := range c.differences(equivalents) {
		switch {
		case d.kind == "sample" && storedSample.MatchString(d.name):
			findings = append(findings, fmt.Sprintf("%s: stored data must stay readable: %v", c.Name, d))
		case breaks.Excuse(c.Name, d.name), hasOwnerIn(gone, d.name), c.Name != programs && !words.show(d, c.released):
			passed++
		default:
			findings = append(findings, fmt.Sprintf("%s: %v", c.Name, d))
		}
	}
	return findings, passed
}

// hasOwnerIn reports whether names has the type, method, command or route to which a name belongs. A member goes with
// its owner: a program gets the owner by its name, or from a call whose signature then changes too.
func hasOwnerIn(names map[string]bool, name string) bool {
	for i, r := range name {
		if strings.ContainsRune(".( [", r) && names[name[:i]] {
			return true
		}
	}
	return false
}

// difference is a released line that no current line keeps.
type difference struct {
	line
	current []string // the details that its name has today
}

func (d difference) String() string {
	if len(d.current) == 0 {
		return fmt.Sprintf("removed: %v", d.line)
	}
	return fmt.Sprintf("changed: %v\n    is: %s", d.line, strings.Join(d.current, "\n    or: "))
}

func (c comparison) differences(equivalents []equivalent) (all []difference) {
	key := func(l line) line {
		if l.kind == "other" { // these kinds differ only for the matrix
			l.kind = "member"
		}
		return line{kind: l.kind, name: l.name}
	}
	current := map[line][]string{}
	for _, l := range c.lines {
		current[key(l)] = append(current[key(l)], l.detail)
	}
	for _, l := range c.released {
		accepted := []line{l}
		for _, e := range equivalents {
			if e.Why != "" && e.Current != "" && e.Surface == c.Name && e.Name == l.name && e.Recorded == l.detail {
				accepted = append(accepted, line{l.kind, l.name, e.Current})
			}
		}
		details := current[key(l)]
		kept := slices.ContainsFunc(accepted, func(old line) bool {
			return slices.ContainsFunc(details, func(detail string) bool { return extends(c.Name, old, detail) })
		})
		if !kept {
			all = append(all, difference{l, details})
		}
	}
	return all
}

func gitOutput(ctx context.Context, args ...string) (string, error) {
	return output(exec.CommandContext(ctx, "git", args...))
}

// output runs a command. Its error includes what the command wrote to standard error.
func output(cmd *exec.Cmd) (string, error) {
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	text, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%v: %w\n%s", cmd, err, &stderr)
	}
	return string(text), nil
}

// older reports whether version a is before b.
func older(a, b string) bool {
	numbers := func(version string) []int {
		v := make([]int, 3)
		_, _ = fmt.Sscanf(version, "%d.%d.%d", &v[0], &v[1], &v[2]) // no version is 0.0.0
		return v
	}
	return slices.Compare(numbers(a), numbers(b)) < 0
}
