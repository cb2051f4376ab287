package languages

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"strings"
)

// ImportRule is how a language checks that each layer of its SDK imports only the layers below it.
type ImportRule struct {
	Check      []string    // in Folder, after Build; $sdk is the absolute path of Folder, or of a copy
	Reads      []string    // the files and folders of Folder that Check needs in a copy
	Violations []Violation // each must make Check fail
}

// Violation is text that breaks the import rule when it is appended to a file of Folder.
type Violation struct {
	File, Text string
}

// CheckImports checks the import rule of a prepared SDK. Go has none here: its layers are checked by tests.
func (l *Language) CheckImports(ctx context.Context, root string) error {
	if l.Name == Go {
		return nil
	}
	return l.checkImports(ctx, root, filepath.Join(root, l.Folder()))
}

// checkImports checks the sources in the folder sdk. An error contains the checker's output.
func (l *Language) checkImports(ctx context.Context, root, sdk string) error {
	if len(l.Imports.Check) == 0 {
		return errors.New("the table of languages has no import rule")
	}
	sdk, err := filepath.Abs(sdk)
	if err != nil {
		return err
	}
	var command []string
	for _, word := range l.Imports.Check {
		command = append(command, strings.ReplaceAll(word, "$sdk", sdk))
	}
	return quietly(ctx, filepath.Join(root, l.Folder()), command)
}

// SelfTestImports shows that the import rule of a prepared SDK passes on a copy of its sources, and fails for each
// violation. Out gets a line for each violation that was caught.
func (l *Language) SelfTestImports(ctx context.Context, root string, out io.Writer) error {
	if l.Name == Go {
		return nil
	}
	if len(l.Imports.Violations) == 0 {
		return errors.New("the table of languages has no violation of the import rule")
	}
	sdk, err := os.MkdirTemp("", "fitz-imports-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(sdk)
	for _, name := range l.Imports.Reads {
		if err := copyPath(filepath.Join(sdk, name), filepath.Join(root, l.Folder(), name)); err != nil {
			return err
		}
	}
	if err := l.checkImports(ctx, root, sdk); err != nil {
		return err
	}
	for _, v := range l.Imports.Violations {
		if err := l.catch(ctx, root, sdk, v); err != nil {
			return fmt.Errorf("%q in %s: %w", v.Text, v.File, err)
		}
		fmt.Fprintf(out, "%s: the import rule rejects %q in %s\n", l.Name, v.Text, v.File)
	}
	return nil
}

// catch applies a violation to the copy sdk, expects the check to fail and name the file, and restores the file.
func (l *Language) catch(ctx context.Context, root, sdk string, v Violation) error {
	file := filepath.Join(sdk, v.File)
	intact, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	if err := os.WriteFile(file, fmt.Appendf(nil, "%s\n%s\n", intact, v.Text), 0o644); err != nil {
		return err
	}
	found := l.checkImports(ctx, root, sdk)
	if found == nil {
		return errors.New("the import rule noticed nothing")
	}
	_, output, _ := strings.Cut(found.Error(), "\n")
	if !strings.Contains(output, strings.TrimSuffix(path.Base(v.File), path.Ext(v.File))) {
		return fmt.Errorf("the check failed without naming the file: %w", found)
	}
	return os.WriteFile(file, intact, 0o644)
}

// copyPath copies a folder, or a file into an existing folder.
func copyPath(to, from string) error {
	if info, err := os.Stat(from); err == nil && info.IsDir() {
		return os.CopyFS(to, os.DirFS(from))
	}
	content, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return os.WriteFile(to, content, 0o644)
}
