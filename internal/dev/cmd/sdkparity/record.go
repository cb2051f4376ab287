package main

import (
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
)

// recordFolder holds one record for each SDK: the version of the last release, then the lines of its API.
const recordFolder = "internal/dev/cmd/sdkparity/released"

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

// write replaces the records with the APIs of a version.
func (c *command) write(apis []api, version string) error {
	if err := os.MkdirAll(recordFolder, 0o755); err != nil {
		return err
	}
	for _, a := range apis {
		var lines []string
		for _, l := range a.lines {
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
