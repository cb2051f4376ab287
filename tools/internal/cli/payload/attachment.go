package payload

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/arg"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
	"github.com/fitzwire/fitz/tools/internal/cli/output"
)

// AttachFlag is the flag of a command that sends an attachment.
type AttachFlag struct {
	File *string `name:"attach" placeholder:"FILE" completes:"files" help:"Send this file, or - for standard input, as an attachment of any size. The body or value may then be left out."`
}

// Upload is an open attachment that is about to be sent. A nil Upload means no attachment, and its
// methods do nothing.
type Upload struct {
	*cli.App
	io.ReadCloser
	// Size is the number of bytes, or 0 if that is not known.
	Size uint64
}

// Open opens the attachment, or returns nil without the flag. body is the command's other input,
// which must not read standard input too.
func (f AttachFlag) Open(a *cli.App, body arg.Bytes) (*Upload, error) {
	switch {
	case f.File == nil:
		return nil, nil
	case *f.File == "-" && body.Value == "-":
		return nil, cli.Usage("--attach - and the body cannot both read standard input")
	}
	source, err := Open(a, *f.File)
	if err != nil {
		return nil, err
	}
	u := &Upload{App: a, ReadCloser: source}
	file, named := source.(*os.File)
	if !named {
		file = a.Stdin
	}
	switch info, err := file.Stat(); {
	case err != nil: // only the progress bar needs it
	case info.IsDir():
		u.Close()
		return nil, cli.Usage("--attach: %s is a directory", *f.File)
	case info.Mode().IsRegular():
		u.Size = uint64(info.Size())
	}
	return u, nil
}

// Close closes the file.
func (u *Upload) Close() {
	if u != nil {
		_ = u.ReadCloser.Close() // it was only read
	}
}

// Store uploads the file for a write to a route, and shows the progress.
func (u *Upload) Store(ctx context.Context, client *fitz.Client, route string) (*fitz.Attachment, error) {
	if u == nil {
		return nil, nil
	}
	bar := output.StartProgress(u.App, "sending", u.Size)
	defer bar.Stop()
	var stored fitz.Attachment
	done := make(chan error, 1)
	go func() { // an interrupt cannot end a read of standard input
		var err error
		stored, err = client.Upload(ctx, route, io.TeeReader(u, bar))
		done <- err
	}()
	select {
	case err := <-done:
		return &stored, err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// AttachmentTarget is the flag of a command that receives an attachment.
type AttachmentTarget struct {
	File *string `name:"attachment-to" placeholder:"FILE" completes:"files" help:"Write the attachment to this file, which appears only when it is complete. With -, it goes to standard output and the body to standard error."`
}

// Given reports whether the command line has the flag.
func (t AttachmentTarget) Given() bool { return t.File != nil }

// Prepare checks the target before anything is received, and returns the printer of the body.
func (t AttachmentTarget) Prepare(a *cli.App, o OutputFlags) (*Printer, error) {
	if !t.Given() {
		return NewPrinter(a, o), nil
	}
	if *t.File == "-" {
		if _, terminal := a.Terminal(); terminal {
			return nil, cli.Usage("cannot write an attachment to a terminal: name a file, or redirect standard output")
		}
		a.StdoutTaken = true
		aside := *a
		aside.Stdout = a.Stderr
		return NewPrinter(&aside, o), nil
	}
	if info, err := os.Stat(*t.File); *t.File == "" || err == nil && info.IsDir() {
		return nil, cli.Usage("--attachment-to: %q is not the name of a file", *t.File)
	}
	if _, err := os.Stat(filepath.Dir(*t.File)); err != nil {
		return nil, cli.Usage("--attachment-to: %w", err)
	}
	return NewPrinter(a, o), nil
}

// Write calls fill to write the attachment to the target. A regular file is replaced only after
// fill has succeeded.
func (t AttachmentTarget) Write(a *cli.App, fill func(io.Writer) error) error {
	name := *t.File
	if name == "-" {
		return fill(a.Stdout)
	}
	if info, err := os.Stat(name); err != nil || info.Mode().IsRegular() {
		if target, err := filepath.EvalSymlinks(name); err == nil {
			name = target
		}
		return output.ReplaceFile(name, fill)
	}
	special, err := os.OpenFile(name, os.O_WRONLY, 0) // a device or a named pipe
	if err != nil {
		return err
	}
	defer func() { _ = special.Close() }() // it buffers nothing
	return fill(special)
}

// Save downloads a stored attachment to the target.
func (t AttachmentTarget) Save(ctx context.Context, a *cli.App, client *fitz.Client, attachment fitz.Attachment) error {
	return t.Write(a, func(w io.Writer) error {
		bar := output.StartProgress(a, "receiving", attachment.Size)
		defer bar.Stop()
		return client.Download(ctx, attachment, io.MultiWriter(w, bar))
	})
}

// SaveOf is like Save for the attachment of a key or record. It does nothing without the flag, and
// fails if there is no attachment.
func (t AttachmentTarget) SaveOf(ctx context.Context, a *cli.App, client *fitz.Client, what string, attachment *fitz.Attachment) error {
	switch {
	case !t.Given():
		return nil
	case attachment == nil:
		return &fitz.Error{Code: fitz.CodeAttachmentNotFound, Text: fmt.Sprintf("the %s has no attachment", what)}
	}
	return t.Save(ctx, a, client, *attachment)
}

// WithAttachment adds the size of an attachment to an object, if there is one. Its ID is a secret, and is not printed.
func WithAttachment(object map[string]any, attachment *fitz.Attachment) map[string]any {
	if attachment != nil {
		object["attachment_bytes"] = attachment.Size
	}
	return object
}

// SizeWithAttachment returns the cell SIZE of a listed key or message, and adds the size of its attachment to its JSON object.
func SizeWithAttachment(object map[string]any, size uint64, attached bool, attachmentSize uint64) string {
	if !attached {
		return display.Size(size)
	}
	object["attachment_bytes"] = attachmentSize
	return display.Size(size) + " + " + display.Size(attachmentSize) + " attached"
}
