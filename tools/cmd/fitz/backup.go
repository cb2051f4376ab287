package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"net/url"
	"os"
	"path/filepath"

	"filippo.io/age"

	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/backup"
	"github.com/fitzwire/fitz/internal/backup/encryption"
	"github.com/fitzwire/fitz/internal/osfile"
)

type backupCmd struct {
	File  string `arg:"" type:"file" completes:"files" help:"File to write, or - for standard output."`
	Admin admin  `embed:""`

	Recipients     []string `name:"age-recipient" sep:"none" placeholder:"KEY" help:"Encrypt the file for this public key of age. May be repeated."`
	RecipientFiles []string `name:"age-recipients-file" sep:"none" type:"file" placeholder:"PATH" help:"Encrypt the file for the public keys in this file, one a line. May be repeated."`
}

// Help is the long help text.
func (*backupCmd) Help() string {
	return `The backup is a consistent snapshot of all tenants, and is not compressed. "fitzd restore" turns it into a data directory.
With recipients it is encrypted as it arrives, and the private key of any one of them opens it, in "fitzd restore" or "age --decrypt".
It is written to a temporary file, verified, synced and then renamed, so a failure leaves an older backup intact. Only its owner
can read it. A backup written to standard output is complete only if the exit code is 0.

` + needsToken
}

// Run writes a backup.
func (c *backupCmd) Run(a *app) error { return c.save(a, settings.AdminPathBackup, nil) }

// save writes the answer of a path that has the format of a backup.
func (c *backupCmd) save(a *app, path string, query url.Values) error {
	a.yielded = c.File == "-"
	if _, terminal := a.terminal(); a.yielded && terminal {
		return usage("cannot write a backup to a terminal: name a file, or redirect standard output")
	}
	if info, err := os.Lstat(c.File); !a.yielded && err == nil && !info.Mode().IsRegular() {
		return usage("%s is not a regular file, and would be replaced; - is standard output", c.File)
	}
	recipients, err := c.recipients()
	if err != nil {
		return err
	}
	return c.Admin.run(a, func(ctx context.Context, k *asker) (err error) {
		var file counting
		p := a.startProgress("writing", 0)
		write := func(w io.Writer) error {
			file.to = io.MultiWriter(w, p)
			return encryption.Encrypt(&file, recipients, func(w io.Writer) error { return k.backup(ctx, path, query, w) })
		}
		if a.yielded {
			err = write(a.stdout)
		} else {
			err = replaceFile(c.File, write)
		}
		p.stop()
		if err != nil {
			return mustBeRead(err)
		}
		return a.done(map[string]any{"file": c.File, "bytes": file.bytes})
	})
}

// recipients returns the public keys of both flags. A flag with an empty value is an error, so that an unset shell
// variable cannot turn encryption off.
func (c *backupCmd) recipients() ([]age.Recipient, error) {
	var all []age.Recipient
	for _, key := range c.Recipients {
		recipients, err := encryption.ParseRecipients([]byte(key))
		if err != nil {
			return nil, usage("--age-recipient: %w", err)
		}
		all = append(all, recipients...)
	}
	for _, path := range c.RecipientFiles {
		recipients, err := encryption.ReadRecipients(path)
		if err != nil {
			return nil, usage("--age-recipients-file: %w", err)
		}
		all = append(all, recipients...)
	}
	return all, nil
}

// backup copies a backup while it verifies it.
func (k *asker) backup(ctx context.Context, path string, query url.Values, w io.Writer) error {
	answer, err := k.ask(ctx, path, query)
	if err != nil {
		return err
	}
	defer func() { _ = answer.Close() }() // what matters was read
	passing := &passing{from: answer, to: w}
	err = backup.Read(passing, func(_, _ []byte) error { return nil })
	if errors.As(err, new(backup.Failure)) {
		return &failure{code: exitUnavailable, err: err}
	}
	return cmp.Or(passing.err, err)
}

// passing writes what is read. It keeps a failure of either side, which its reader would take for damage.
type passing struct {
	from io.Reader
	to   io.Writer
	err  error
}

func (p *passing) Read(buffer []byte) (int, error) {
	n, err := p.from.Read(buffer)
	if _, failed := p.to.Write(buffer[:n]); failed != nil {
		err = failed
	}
	if err != io.EOF {
		p.err = cmp.Or(p.err, err)
	}
	return n, err
}

// counting counts the bytes that are written.
type counting struct {
	to    io.Writer
	bytes int64
}

func (c *counting) Write(p []byte) (int, error) {
	n, err := c.to.Write(p)
	c.bytes += int64(n)
	return n, err
}

// replaceFile gives a file a new content, whole or not at all, also when the power fails.
func replaceFile(name string, write func(io.Writer) error) error {
	file, err := osfile.CreatePrivate(filepath.Join(filepath.Dir(name), "."+filepath.Base(name)+"."+rand.Text()[:10]+".part"))
	if err != nil {
		return err
	}
	if err = write(file); err == nil {
		err = file.Sync()
	}
	if err = cmp.Or(err, file.Close()); err == nil {
		err = osfile.Rename(file.Name(), name)
	}
	if err != nil {
		return errors.Join(err, os.Remove(file.Name()))
	}
	return osfile.SyncDir(filepath.Dir(name))
}
