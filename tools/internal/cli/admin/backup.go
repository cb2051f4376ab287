package admin

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/url"
	"os"

	"filippo.io/age"

	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/backup"
	"github.com/fitzwire/fitz/internal/backup/encryption"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/output"
)

// BackupCommand is "fitz backup".
type BackupCommand struct {
	File  string         `arg:"" type:"file" completes:"files" help:"File to write, or - for standard output."`
	Admin cli.AdminFlags `embed:""`

	Recipients     []string `name:"age-recipient" sep:"none" placeholder:"KEY" help:"Encrypt the file for this public key of age. May be repeated."`
	RecipientFiles []string `name:"age-recipients-file" sep:"none" type:"file" placeholder:"PATH" help:"Encrypt the file for the public keys in this file, one a line. May be repeated."`
}

// Help is the long help text.
func (*BackupCommand) Help() string {
	return `The backup is a consistent snapshot of all tenants, and is not compressed. "fitzd restore" turns it into a data directory.
With recipients it is encrypted as it arrives, and the private key of any one of them opens it, in "fitzd restore" or "age --decrypt".
It is written to a temporary file, verified, synced and then renamed, so a failure leaves an older backup intact. Only its owner
can read it. A backup written to standard output is complete only if the exit code is 0.

` + cli.AdminTokenHelp
}

// Run writes a backup.
func (c *BackupCommand) Run(a *cli.App) error { return c.save(a, settings.AdminPathBackup, nil) }

// save writes the answer of a path that has the format of a backup.
func (c *BackupCommand) save(a *cli.App, path string, query url.Values) error {
	a.StdoutTaken = c.File == "-"
	if _, terminal := a.Terminal(); a.StdoutTaken && terminal {
		return cli.Usage("cannot write a backup to a terminal: name a file, or redirect standard output")
	}
	if info, err := os.Lstat(c.File); !a.StdoutTaken && err == nil && !info.Mode().IsRegular() {
		return cli.Usage("%s is not a regular file, and would be replaced; - is standard output", c.File)
	}
	recipients, err := c.recipients()
	if err != nil {
		return err
	}
	return c.Admin.Do(a, func(ctx context.Context, k *cli.AdminClient) (err error) {
		var file counting
		p := output.StartProgress(a, "writing", 0)
		write := func(w io.Writer) error {
			file.to = io.MultiWriter(w, p)
			return encryption.Encrypt(&file, recipients, func(w io.Writer) error { return copyBackup(ctx, k, path, query, w) })
		}
		if a.StdoutTaken {
			err = write(a.Stdout)
		} else {
			err = output.ReplaceFile(c.File, write)
		}
		p.Stop()
		if err != nil {
			return cli.MustBeRead(err)
		}
		return a.PrintDone(map[string]any{"file": c.File, "bytes": file.bytes})
	})
}

// recipients returns the public keys of both flags. A flag with an empty value is an error, so that an unset shell
// variable cannot turn encryption off.
func (c *BackupCommand) recipients() ([]age.Recipient, error) {
	var all []age.Recipient
	for _, key := range c.Recipients {
		recipients, err := encryption.ParseRecipients([]byte(key))
		if err != nil {
			return nil, cli.Usage("--age-recipient: %w", err)
		}
		all = append(all, recipients...)
	}
	for _, path := range c.RecipientFiles {
		recipients, err := encryption.ReadRecipients(path)
		if err != nil {
			return nil, cli.Usage("--age-recipients-file: %w", err)
		}
		all = append(all, recipients...)
	}
	return all, nil
}

// copyBackup copies a backup while it verifies it.
func copyBackup(ctx context.Context, k *cli.AdminClient, path string, query url.Values, w io.Writer) error {
	answer, err := k.Request(ctx, path, query)
	if err != nil {
		return err
	}
	defer func() { _ = answer.Close() }() // what matters was read
	passing := &passing{from: answer, to: w}
	err = backup.Read(passing, func(_, _ []byte) error { return nil })
	if errors.As(err, new(backup.Failure)) {
		return &cli.Failure{Code: cli.ExitUnavailable, Err: err}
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
