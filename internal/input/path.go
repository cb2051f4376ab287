package input

import (
	"cmp"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"strings"
	"unicode"
)

// variable is a reference to an environment variable, as a shell or cmd.exe would expand it.
var variable = regexp.MustCompile(`^(\$[A-Za-z_]\w*|\$\{\w+\}|%\w+%)$`)

// Path returns the path that text means where no shell has expanded it: without enclosing quotes and white space, and
// with a leading ~, ~user, $HOME or %USERPROFILE% replaced by the home directory. env looks up environment variables.
//
// If text taken literally names a file or a directory that is not empty, Path returns text and a warning instead, so
// that data which is stored there stays in use.
func Path(text string, env func(name string) string) (path, warning string, err error) {
	path, err = expand(Clean(text), env)
	switch {
	case path == text:
		return text, "", nil
	case occupied(text):
		literal, _ := filepath.Abs(text)
		warning = fmt.Sprintf("%q is taken literally, because %q exists", text, literal)
		if err == nil {
			warning += fmt.Sprintf("; move it to use %q", path)
		}
		return text, warning, nil
	case err == nil && path == "":
		return "", "", fmt.Errorf("%q is not a path", text)
	}
	return path, "", err
}

func expand(path string, env func(string) string) (string, error) {
	if strings.ContainsFunc(path, unicode.IsControl) {
		return "", fmt.Errorf("%q contains a control character; in YAML, put a path with backslashes in single quotes", path)
	}
	first := path
	if end := strings.IndexAny(path, "/"+string(filepath.Separator)); end >= 0 {
		first = path[:end]
	}
	switch {
	case first == "~", first == "$HOME", first == "${HOME}", strings.EqualFold(first, "%USERPROFILE%"):
		home, err := homeDirectory(env)
		if err != nil {
			return "", fmt.Errorf("%q: the home directory is unknown: %w", path, err)
		}
		return home + path[len(first):], nil
	case variable.MatchString(first):
		return "", fmt.Errorf("%q: %s is not expanded here; write the path out, or start it with ./ to mean that name", path, first)
	case strings.HasPrefix(first, "~"):
		if owner, err := user.Lookup(first[1:]); err == nil { // otherwise it is an ordinary name, as in a shell
			return owner.HomeDir + path[len(first):], nil
		}
	}
	return path, nil
}

func homeDirectory(env func(string) string) (string, error) {
	if home := cmp.Or(env("HOME"), env("USERPROFILE")); home != "" {
		return home, nil
	}
	current, err := user.Current() // a service manager may not set HOME
	if err != nil {
		return "", err
	}
	return current.HomeDir, nil
}

// occupied reports whether path names a file, or a directory that is not known to be empty.
func occupied(path string) bool {
	info, err := os.Stat(path)
	if err != nil || !info.IsDir() {
		return err == nil
	}
	entries, err := os.ReadDir(path)
	return err != nil || len(entries) > 0
}
