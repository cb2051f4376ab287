package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/backup"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
)

type backupCmd struct {
	File  string `arg:"" type:"file" completes:"files" help:"File to write, or - for standard output."`
	Admin admin  `embed:""`
}

// Help is the long help text.
func (*backupCmd) Help() string {
	return `The backup is a consistent snapshot of all families, neither compressed nor encrypted. "fitzd restore" turns it into a data directory.
It is written to a temporary file, verified, synced and then renamed, so a failure leaves an older backup intact. Only its owner
can read it. A backup written to standard output is complete only if the exit code is 0.

` + needsToken
}

// Run writes a backup.
func (c *backupCmd) Run(a *app) error {
	a.yielded = c.File == "-"
	if _, terminal := a.terminal(); a.yielded && terminal {
		return usage("cannot write a backup to a terminal: name a file, or redirect standard output")
	}
	if info, err := os.Lstat(c.File); !a.yielded && err == nil && !info.Mode().IsRegular() {
		return usage("%s is not a regular file, and would be replaced; - is standard output", c.File)
	}
	return c.Admin.run(a, func(ctx context.Context, k *asker) (err error) {
		var size int64
		write := func(w io.Writer) (err error) {
			size, err = k.backup(ctx, w)
			return err
		}
		if a.yielded {
			err = write(a.stdout)
		} else {
			err = replaceFile(c.File, write)
		}
		if err != nil {
			return err
		}
		return a.done(map[string]any{"file": c.File, "bytes": size})
	})
}

// backup copies a backup while it verifies it, and returns its size.
func (k *asker) backup(ctx context.Context, w io.Writer) (int64, error) {
	answer, err := k.ask(ctx, settings.AdminPathBackup, nil)
	if err != nil {
		return 0, err
	}
	defer func() { _ = answer.Close() }() // what matters was read
	passing := &passing{from: answer, to: w}
	err = backup.Read(passing, func(_, _ []byte) error { return nil })
	if errors.As(err, new(backup.Failure)) {
		return passing.bytes, &failure{code: exitUnavailable, err: err}
	}
	if err = cmp.Or(passing.err, err); err != nil {
		if found := k.corruption(ctx); found != "" {
			err = fmt.Errorf("%w; the broker has found corruption: %s", err, display.Text(found))
		}
	}
	return passing.bytes, err
}

// corruption returns the corruption in the broker's status, if it has one. An older broker breaks a
// backup off without a reason.
func (k *asker) corruption(ctx context.Context) string {
	answer, err := k.ask(ctx, settings.AdminPathStatus, nil)
	if err != nil {
		return ""
	}
	defer func() { _ = answer.Close() }() // what matters was read
	var status adminapi.Status
	_ = json.NewDecoder(io.LimitReader(answer, answerBytesMax)).Decode(&status) // the backup's own error remains
	return status.Storage.Corruption
}

// passing writes what is read. It keeps a failure of either side, which its reader would take for damage.
type passing struct {
	from  io.Reader
	to    io.Writer
	bytes int64
	err   error
}

func (p *passing) Read(buffer []byte) (int, error) {
	n, err := p.from.Read(buffer)
	p.bytes += int64(n)
	if _, failed := p.to.Write(buffer[:n]); failed != nil {
		err = failed
	}
	if err != io.EOF {
		p.err = cmp.Or(p.err, err)
	}
	return n, err
}

// replaceFile gives a file a new content, whole or not at all, also when the power fails.
func replaceFile(name string, write func(io.Writer) error) error {
	file, err := os.CreateTemp(filepath.Dir(name), "."+filepath.Base(name)+".*.part")
	if err != nil {
		return err
	}
	if err = write(file); err == nil {
		err = file.Sync()
	}
	if err = cmp.Or(err, file.Close()); err == nil {
		err = os.Rename(file.Name(), name)
	}
	if err != nil {
		return errors.Join(err, os.Remove(file.Name()))
	}
	if runtime.GOOS == "windows" { // it cannot flush a directory
		return nil
	}
	directory, err := os.Open(filepath.Dir(name))
	if err != nil {
		return err
	}
	return errors.Join(directory.Sync(), directory.Close())
}
