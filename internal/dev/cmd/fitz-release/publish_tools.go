package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/term"
)

// requirement is the oldest version of a tool that can publish.
type requirement struct {
	command string // prints the version
	oldest  string
	reason  string // what that version does
}

// check runs the command in a folder, and compares the first version that it prints.
func (r requirement) check(ctx context.Context, dir string) error {
	words := strings.Fields(r.command)
	if _, err := exec.LookPath(words[0]); err != nil {
		return fmt.Errorf("install %s, which is not on PATH", words[0])
	}
	printed, err := output(ctx, dir, nil, words[0], words[1:]...)
	if err != nil {
		return fmt.Errorf("publishing needs a %s that %s: %w", words[0], r.reason, err)
	}
	found := versionPattern.FindString(printed)
	if found == "" {
		return fmt.Errorf("%s prints no version: %q", r.command, printed)
	}
	if slices.Compare(versionNumbers(found), versionNumbers(r.oldest)) < 0 {
		return fmt.Errorf("%s prints %s: install %s or newer, which %s", r.command, found, r.oldest, r.reason)
	}
	return nil
}

var versionPattern = regexp.MustCompile(`\d{1,9}\.\d{1,9}\.\d{1,9}`)

// versionNumbers splits a match of versionPattern.
func versionNumbers(text string) (numbers []int) {
	for part := range strings.SplitSeq(text, ".") {
		n, _ := strconv.Atoi(part) // the pattern admits only numbers that fit
		numbers = append(numbers, n)
	}
	return numbers
}

// tool is a program that uploads, and the environment that it gets.
type tool struct {
	name     string
	dir      string   // where it runs
	flags    []string // follow the arguments of every call
	unset    []string // prefixes, in upper case, of the variables that could change its destination
	set      []string
	terminal *os.File // gets the tool's output, if the tool may ask the user
}

// terminal returns the session's output if a user reads it and can answer, and otherwise nil.
func (s *session) terminal() *os.File {
	if out, ok := s.out.(*os.File); ok && term.IsTerminal(int(out.Fd())) && term.IsTerminal(int(os.Stdin.Fd())) {
		return out
	}
	return nil
}

// onTerminal returns a tool that may ask the user, unless terminal is nil.
func (t tool) onTerminal(terminal *os.File) tool {
	t.terminal = terminal
	return t
}

// output runs the tool, and returns all that it printed elsewhere than on a terminal. Its error contains the same.
func (t tool) output(ctx context.Context, args ...string) (string, error) {
	command := exec.CommandContext(ctx, t.name, slices.Concat(args, t.flags)...)
	command.Dir = t.dir
	command.WaitDelay = 10 * time.Second // after a cancellation, a child of the tool may hold the pipe open
	command.Env = append(slices.DeleteFunc(os.Environ(), func(variable string) bool {
		return slices.ContainsFunc(t.unset, func(prefix string) bool { return strings.HasPrefix(strings.ToUpper(variable), prefix) })
	}), t.set...)
	var out strings.Builder
	command.Stdout, command.Stderr = &out, &out
	if t.terminal != nil {
		command.Stdin, command.Stdout, command.Stderr = os.Stdin, t.terminal, t.terminal
	}
	if err := command.Run(); err != nil {
		return "", fmt.Errorf("%s %s: %w\n%s", t.name, strings.Join(args, " "), err, strings.TrimSpace(out.String()))
	}
	return strings.TrimSpace(out.String()), nil
}

func (t tool) run(ctx context.Context, args ...string) error {
	_, err := t.output(ctx, args...)
	return err
}

// later returns a function that runs the tool.
func (t tool) later(ctx context.Context, args ...string) func() error {
	return func() error { return t.run(ctx, args...) }
}
