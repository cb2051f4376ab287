package languages

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/internal/dev/change"
)

// Prepare installs and builds the SDK, so that its programs can be started. What was built from the same files is not
// built again. Log gets a line before everything that takes long.
func (l *Language) Prepare(ctx context.Context, root string, log io.Writer) error {
	if l.Build == nil {
		return nil
	}
	unlock, err := l.lock(root)
	if err != nil {
		return err
	}
	defer unlock()
	folder := filepath.Join(root, l.Folder())
	stale, err := l.install(ctx, folder, log)
	if err != nil {
		return err
	}
	files, unknown := l.fingerprint(ctx, root) // without git it is built every time
	mark := filepath.Join(root, ".task", "languages", l.Name)
	built, _ := os.ReadFile(mark)
	if !stale && unknown == nil && string(built) == files && there(root, l.Driver) {
		return nil
	}
	fmt.Fprintf(log, "%s: building the SDK\n", l.Name)
	if err := l.copyPrinted(root); err != nil {
		return err
	}
	for _, command := range l.Build {
		if err := quietly(ctx, folder, command); err != nil {
			return err
		}
	}
	return os.WriteFile(mark, []byte(files), 0o644)
}

// InstallPackages installs the SDK's dependencies if they are missing or out of date, and builds nothing.
func (l *Language) InstallPackages(ctx context.Context, root string, log io.Writer) error {
	unlock, err := l.lock(root)
	if err != nil {
		return err
	}
	defer unlock()
	_, err = l.install(ctx, filepath.Join(root, l.Folder()), log)
	return err
}

// lock waits until no other process installs or builds the SDK, as another part of CI may.
func (l *Language) lock(root string) (unlock func(), err error) {
	dir := filepath.Join(root, ".task", "languages")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	file, err := os.Create(filepath.Join(dir, l.Name+".lock"))
	if err != nil {
		return nil, err
	}
	if err := lockFile(file); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return func() { _ = file.Close() }, nil
}

// install installs the packages of others if that is needed, and reports whether it was.
func (l *Language) install(ctx context.Context, folder string, log io.Writer) (bool, error) {
	if stale, err := l.Install.stale(folder); !stale {
		return false, err
	}
	fmt.Fprintf(log, "%s: installing packages, which takes a minute the first time\n", l.Name)
	return true, quietly(ctx, folder, l.Install.Command)
}

// Run runs the tests or the benchmarks of the SDK, which print to out.
func (l *Language) Run(ctx context.Context, root string, command []string, out io.Writer) error {
	if len(command) == 0 {
		return errors.New("the table of languages has no such command")
	}
	cmd := Command(ctx, filepath.Join(root, l.Folder()), command)
	cmd.Stdout, cmd.Stderr = out, out
	return cmd.Run()
}

// Command returns a command that runs in a folder. A program outside that folder gets its absolute path, because the
// Python of a virtual environment warns at every start if its path contains "..".
func Command(ctx context.Context, folder string, args []string) *exec.Cmd {
	program := args[0]
	var err error
	if strings.HasPrefix(program, "../") {
		program, err = filepath.Abs(filepath.Join(folder, program))
	}
	cmd := exec.CommandContext(ctx, program, args[1:]...)
	cmd.Dir = folder
	if err != nil {
		cmd.Err = err
	}
	return cmd
}

// stale reports whether packages have to be installed.
func (i Install) stale(folder string) (bool, error) {
	if i.Command == nil {
		return false, nil
	}
	lock, err := os.Stat(filepath.Join(folder, i.Lock))
	if err != nil {
		return false, err
	}
	mark, err := os.Stat(filepath.Join(folder, i.Mark))
	if errors.Is(err, fs.ErrNotExist) {
		return true, nil
	}
	return err == nil && lock.ModTime().After(mark.ModTime()), err
}

// there reports whether the files exist that a command names.
func there(root string, command []string) bool {
	return !slices.ContainsFunc(command, func(word string) bool {
		_, err := os.Stat(filepath.Join(root, word))
		return strings.Contains(word, "/") && err != nil
	})
}

// copyPrinted puts the printed code beside the plain source, where git ignores it.
func (l *Language) copyPrinted(root string) error {
	if l.Printed == "" {
		return nil
	}
	to := filepath.Join(root, l.Folder(), l.Printed)
	if err := os.RemoveAll(to); err != nil {
		return err
	}
	return os.CopyFS(to, os.DirFS(filepath.Join(root, l.Generated(), l.Printed)))
}

// fingerprint is a digest of all files of the language that git does not ignore.
func (l *Language) fingerprint(ctx context.Context, root string) (string, error) {
	names, err := change.Files(ctx, root, "--cached", "--others", "--", l.Folder(), l.Generated())
	if err != nil {
		return "", err
	}
	slices.Sort(names)
	digest := sha256.New()
	for _, name := range names {
		text, err := os.ReadFile(filepath.Join(root, name))
		if errors.Is(err, fs.ErrNotExist) {
			continue // it was removed, which is not committed yet
		}
		if err != nil {
			return "", err
		}
		fmt.Fprintf(digest, "%s %d\n%s", name, len(text), text)
	}
	return hex.EncodeToString(digest.Sum(nil)), nil
}

// quietly runs a command and returns what it has printed only in its error.
func quietly(ctx context.Context, folder string, args []string) error {
	cmd := Command(ctx, folder, args)
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("%s in %s: %w\n%s", strings.Join(args, " "), folder, err, out.Bytes())
	}
	return nil
}
