package main

import (
	"io"
	"os"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/tools/internal/demo/fleet"
)

// verboseFlag asks for the fleet's events and the broker's whole log. It is not passed to fitzd.
const verboseFlag = "--verbose"

// lineFilter passes on the lines that hides does not match.
type lineFilter struct {
	out   io.Writer
	hides func(line string) bool
	line  []byte // that is not complete yet
}

func (f *lineFilter) Write(p []byte) (int, error) {
	for _, b := range p {
		if f.line = append(f.line, b); b != '\n' {
			continue
		}
		if !f.hides(string(f.line)) {
			if _, err := f.out.Write(f.line); err != nil {
				return 0, err
			}
		}
		f.line = f.line[:0]
	}
	return len(p), nil
}

// isAboutOneLease matches the demo's lines that would push the description off the screen within a second.
func isAboutOneLease(line string) bool {
	kind, _, _ := strings.Cut(line, " ")
	return slices.Contains([]fleet.Kind{fleet.Taken, fleet.Moved, fleet.Freed}, fleet.Kind(kind))
}

// isPlannedDeadLetter matches the broker's warning about a job that the demo lets fail.
func isPlannedDeadLetter(line string) bool {
	return strings.Contains(line, `"dead letter"`) && strings.Contains(line, "queue://demo/")
}

// fleetOutput returns where the demo's lines go. It is no terminal, so the demo draws no screen.
func (s *stack) fleetOutput() io.Writer {
	if !s.verbose {
		return io.Discard
	}
	return &lineFilter{out: s.out, hides: isAboutOneLease}
}

// brokerLog returns where a broker's log goes, and the flags that set its level.
func (s *stack) brokerLog() (log io.Writer, flags []string) {
	level := settings.SettingLogLevel
	if s.verbose || os.Getenv(level.Env) != "" {
		return os.Stderr, nil
	}
	return &lineFilter{out: os.Stderr, hides: isPlannedDeadLetter}, []string{"--" + level.Flag, "warn"}
}

// lastLines returns the end of the description, which says what to open.
func (s *stack) lastLines() string {
	open := "Open http://" + s.brokers[0].at.Admin + "/"
	if s.adminToken != "" {
		open += " and unlock it with " + s.adminToken
	}
	if s.verbose {
		return open + "\nCtrl-C stops everything. What happens in the fleet:\n"
	}
	return open + "\nCtrl-C stops everything. To follow the fleet and the broker's log, add -- " + verboseFlag + "\n"
}
