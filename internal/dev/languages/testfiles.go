package languages

import (
	"errors"
	"io/fs"
	"path"
	"regexp"
	"strings"
)

// TestFiles describes how to run the tests of one source file.
type TestFiles struct {
	Declaration *regexp.Regexp // matches a file that declares a test
	Suffix      string         // of the names of such files
	Command     []string       // in Folder, after Build; $name is the file's base name without its extension
}

// TestsIn returns the command that runs the tests of a file, which is named from the root with slashes. It returns nil
// if the file is not in this SDK, has been deleted, or declares no test.
func (l *Language) TestsIn(root fs.FS, file string) ([]string, error) {
	t := l.TestFiles
	if t.Command == nil || !strings.HasPrefix(file, l.Folder()+"/") || !strings.HasSuffix(file, t.Suffix) {
		return nil, nil
	}
	source, err := fs.ReadFile(root, file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil || !t.Declaration.Match(source) {
		return nil, err
	}
	name := strings.TrimSuffix(path.Base(file), path.Ext(file))
	var command []string
	for _, word := range t.Command {
		command = append(command, strings.ReplaceAll(word, "$name", name))
	}
	return command, nil
}
