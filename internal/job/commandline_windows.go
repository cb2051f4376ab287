package job

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/windows"
)

// Windows passes a command one string, which most programs split as the C runtime does. cmd.exe, which also runs batch
// files, has other rules: a backslash escapes nothing, and operators such as & count outside quotes.

// Check rejects a command whose arguments cannot reach it unchanged, and with ErrNotProgram a script that needs an
// interpreter. Windows has no permission to execute by which a search of PATH would notice that.
func Check(argv []string) error {
	program, _, err := commandLine(argv)
	if err == nil && lacksProgramHeader(program) {
		return fmt.Errorf("%s is %w; put its interpreter first, such as python or powershell -File", argv[0], ErrNotProgram)
	}
	return err
}

// lacksProgramHeader is false for a file that cannot be read, since the aliases of Store apps run nevertheless.
func lacksProgramHeader(name string) bool {
	const magic = "MZ"
	file, err := os.Open(name)
	if err != nil {
		return false
	}
	defer file.Close()
	header := make([]byte, len(magic))
	_, err = io.ReadFull(file, header)
	return err == nil && string(header) != magic
}

// commandLine returns the program to start for a command, and its command line.
func commandLine(argv []string) (program, line string, err error) {
	program, err = windows.FullPath(argv[0]) // it also drops trailing dots and spaces, which would hide an extension
	if err != nil {
		return "", "", err
	}
	name, args := strings.ToLower(filepath.Base(program)), argv[1:]
	script := 1 + slices.IndexFunc(args, func(arg string) bool { return strings.EqualFold(arg, "/c") || strings.EqualFold(arg, "/k") })
	switch extension := filepath.Ext(name); {
	case extension == ".bat", extension == ".cmd":
		return batchLine(program, args)
	case name == "cmd.exe" && script > 0:
		line, err = shellLine(program, args[:script], args[script:])
		return program, line, err
	}
	return program, windows.ComposeCommandLine(slices.Concat([]string{program}, args)), nil
}

// batchLine runs a batch file without AutoRun commands and without expanding ! in its arguments.
func batchLine(file string, args []string) (shell, line string, err error) {
	system, err := windows.GetSystemDirectory()
	if err != nil {
		return "", "", err
	}
	words, err := shellWords(slices.Concat([]string{file}, args), "%")
	if err != nil {
		return "", "", fmt.Errorf("%w; pass it to the batch file in an environment variable", err)
	}
	shell = filepath.Join(system, "cmd.exe")
	return shell, windows.EscapeArg(shell) + ` /d /v:off /s /c "` + words + `"`, nil
}

// shellLine runs cmd.exe with switches that end in /c or /k. One further argument is a script, as for sh -c, and is
// passed as it is. Several are the words of one command, in which only variables are expanded.
func shellLine(shell string, switches, rest []string) (string, error) {
	if len(rest) == 1 {
		return windows.ComposeCommandLine(slices.Concat([]string{shell}, switches)) + ` "` + rest[0] + `"`, nil
	}
	words, err := shellWords(rest, "")
	if err != nil {
		return "", fmt.Errorf("%w; give cmd the whole script as one argument", err)
	}
	return windows.ComposeCommandLine(slices.Concat([]string{shell, "/s"}, switches)) + ` "` + words + `"`, nil
}

// shellWords quotes words for cmd.exe. It rejects quotes and line breaks, which no quoting protects, and the characters
// of forbidden.
func shellWords(words []string, forbidden string) (string, error) {
	quoted := make([]string, len(words))
	for i, word := range words {
		if at := strings.IndexAny(word, "\"\r\n"+forbidden); at >= 0 {
			return "", fmt.Errorf("cmd.exe would interpret the %q in %q", word[at], word)
		}
		if word == "" || strings.ContainsAny(word, " \t\v\f\u00a0&|<>()^,;=") {
			// A program to which the word is passed on would take a final backslash for an escape of the quote.
			word = `"` + word + word[len(strings.TrimRight(word, `\`)):] + `"`
		}
		quoted[i] = word
	}
	return strings.Join(quoted, " "), nil
}
