package main

import (
	"bytes"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"github.com/fitzwire/fitz/internal/dev/releases"
)

// recordFolder holds one record for each surface: the version of the last release, then the lines of all releases.
const recordFolder = "tools/cmd/sdkparity/released"

//go:embed equivalents.yaml
var equivalentsFile []byte

// equivalent is an entry of equivalents.yaml, which describes the fields.
type equivalent struct{ Why, Surface, Name, Recorded, Current string }

func (a api) recordFile() string { return path.Join(recordFolder, a.Name+".txt") }

// readRecord returns the version of the last release and the recorded lines.
func (a api) readRecord() (version string, lines []line, err error) {
	text, err := os.ReadFile(a.recordFile())
	if err != nil {
		return "", nil, err
	}
	version, rest, _ := strings.Cut(string(text), "\n")
	lines, err = parse(a.recordFile(), rest)
	return strings.TrimSpace(version), lines, err
}

// write adds the surfaces of a version to their records.
func (c *command) write(apis []api, version string) error {
	if err := os.MkdirAll(recordFolder, 0o755); err != nil {
		return err
	}
	for _, a := range apis {
		_, recorded, err := a.readRecord()
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		var lines []string
		for _, l := range slices.Concat(recorded, a.lines) {
			if l.kind != "constant" { // no program depends on these
				lines = append(lines, l.String()+"\n")
			}
		}
		slices.Sort(lines)
		text := version + "\n" + strings.Join(slices.Compact(lines), "")
		if before, _ := os.ReadFile(a.recordFile()); string(before) == text {
			fmt.Fprintln(c.out, "kept", a.recordFile())
			continue
		}
		if err := os.WriteFile(a.recordFile(), []byte(text), 0o644); err != nil {
			return err
		}
		fmt.Fprintln(c.out, "wrote", a.recordFile())
	}
	return nil
}

// guard returns what a release offered and the tree does not, and what was deleted from a record.
func (c *command) guard(ctx context.Context, apis []api) (findings []string, err error) {
	var equivalents []equivalent
	decoder := yaml.NewDecoder(bytes.NewReader(c.equivalents))
	decoder.KnownFields(true)
	if err := decoder.Decode(&equivalents); err != nil {
		return nil, fmt.Errorf("equivalents.yaml: %w", err)
	}
	tags, err := gitOutput(ctx, "tag", "--merged", "HEAD", "--list", "v[0-9]*")
	if err != nil {
		return nil, err
	}
	listed, err := releases.Last(".")
	if err != nil {
		return nil, err
	}
	versions := slices.Compact(append(strings.Fields(tags), "v"+listed.Version))
	shallow, err := gitOutput(ctx, "rev-parse", "--is-shallow-repository")
	if err != nil {
		return nil, err
	}
	if strings.TrimSpace(shallow) == "true" {
		fmt.Fprintln(c.out, "compatibility: shallow clone, so the records are compared only with the commits it has")
	}
	for _, a := range apis {
		last, recorded, err := a.readRecord()
		switch {
		case errors.Is(err, fs.ErrNotExist) && c.record:
		case errors.Is(err, fs.ErrNotExist):
			findings = append(findings, fmt.Sprintf("%s: the record %s is missing", a.Name, a.recordFile()))
			continue
		case err != nil:
			return nil, err
		}
		for _, tag := range versions {
			if older(last, tag[1:]) && !c.record {
				findings = append(findings, fmt.Sprintf("%s: the API of %s was not recorded; run ./task release:record", a.Name, tag))
			}
		}
		deleted, err := a.deletedFromRecord(ctx, recorded)
		if err != nil {
			return nil, err
		}
		broken := a.broken(recorded, equivalents)
		fmt.Fprintf(c.out, "compatibility: %s: %d of %d lines removed or changed\n", a.Name, len(broken), len(recorded))
		findings = slices.Concat(findings, deleted, broken)
	}
	return findings, nil
}

// broken returns a finding for each recorded line that no current line keeps.
func (a api) broken(recorded []line, equivalents []equivalent) (findings []string) {
	key := func(l line) line {
		if l.kind == "other" { // these kinds differ only for the matrix
			l.kind = "member"
		}
		return line{kind: l.kind, name: l.name}
	}
	current := map[line][]string{}
	for _, l := range a.lines {
		current[key(l)] = append(current[key(l)], l.detail)
	}
	for _, l := range recorded {
		accepted := []line{l}
		for _, e := range equivalents {
			if e.Why != "" && e.Current != "" && e.Surface == a.Name && e.Name == l.name && e.Recorded == l.detail {
				accepted = append(accepted, line{l.kind, l.name, e.Current})
			}
		}
		details := current[key(l)]
		kept := slices.ContainsFunc(accepted, func(old line) bool {
			return slices.ContainsFunc(details, func(detail string) bool { return extends(a.Name, old, detail) })
		})
		switch {
		case kept:
		case len(details) == 0:
			findings = append(findings, fmt.Sprintf("%s: removed: %v", a.Name, l))
		default:
			findings = append(findings, fmt.Sprintf("%s: changed: %v\n    is: %s", a.Name, l, strings.Join(details, "\n    or: ")))
		}
	}
	return findings
}

// deletedFromRecord returns a finding for each line that some commit added to the record and that it no longer has.
func (a api) deletedFromRecord(ctx context.Context, recorded []line) (findings []string, err error) {
	history, err := gitOutput(ctx, "log", "--format=", "--patch", "--unified=0", "--text", "--no-renames", "--no-color",
		"--no-ext-diff", "--", a.recordFile())
	if err != nil {
		return nil, err
	}
	seen := map[string]bool{}
	for _, l := range recorded {
		seen[l.String()] = true
	}
	for text := range strings.Lines(history) {
		text, added := strings.CutPrefix(strings.TrimSpace(text), "+")
		if added && strings.Contains(text, "\t") && !seen[text] { // the version and the head of a patch have no tab
			seen[text] = true
			findings = append(findings, fmt.Sprintf("%s: a record only grows, but it has lost: %s", a.recordFile(), text))
		}
	}
	return findings, nil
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
