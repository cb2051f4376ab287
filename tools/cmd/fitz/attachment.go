package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// attachFlag is the flag of a command that sends an attachment.
type attachFlag struct {
	File *string `name:"attach" placeholder:"FILE" completes:"files" help:"Send this file, or - for standard input, as an attachment of any size. The body or value may then be left out."`
}

// upload is an attachment that is about to be sent. A nil one is none.
type upload struct {
	*app
	io.ReadCloser
	size uint64 // 0 if it is not known
}

// open opens the file, if there is one. body is the command's other input.
func (f attachFlag) open(a *app, body bytesArg) (*upload, error) {
	switch {
	case f.File == nil:
		return nil, nil
	case *f.File == "-" && body.value == "-":
		return nil, usage("--attach - and the body cannot both read standard input")
	}
	source, err := a.input(*f.File)
	if err != nil {
		return nil, err
	}
	u := &upload{app: a, ReadCloser: source}
	file, named := source.(*os.File)
	if !named {
		file = a.stdin
	}
	switch info, err := file.Stat(); {
	case err != nil: // only the progress bar needs it
	case info.IsDir():
		u.close()
		return nil, usage("--attach: %s is a directory", *f.File)
	case info.Mode().IsRegular():
		u.size = uint64(info.Size())
	}
	return u, nil
}

func (u *upload) close() {
	if u != nil {
		_ = u.Close() // it was only read
	}
}

// store uploads the file for a write to a route.
func (u *upload) store(ctx context.Context, client *fitz.Client, route string) (*fitz.Attachment, error) {
	if u == nil {
		return nil, nil
	}
	bar := u.startProgress("sending", u.size)
	defer bar.stop()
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

// attachmentTarget is the flag of a command that receives an attachment.
type attachmentTarget struct {
	File *string `name:"attachment-to" placeholder:"FILE" completes:"files" help:"Write the attachment to this file, which appears only when it is complete. With -, it goes to standard output and the body to standard error."`
}

func (t attachmentTarget) given() bool { return t.File != nil }

// prepare checks the target before anything is received, and returns the printer of the body.
func (t attachmentTarget) prepare(a *app, o output) (*printer, error) {
	if !t.given() {
		return a.printer(o), nil
	}
	if *t.File == "-" {
		if _, terminal := a.terminal(); terminal {
			return nil, usage("cannot write an attachment to a terminal: name a file, or redirect standard output")
		}
		a.yielded = true
		aside := *a
		aside.stdout = a.stderr
		return aside.printer(o), nil
	}
	if info, err := os.Stat(*t.File); *t.File == "" || err == nil && info.IsDir() {
		return nil, usage("--attachment-to: %q is not the name of a file", *t.File)
	}
	if _, err := os.Stat(filepath.Dir(*t.File)); err != nil {
		return nil, usage("--attachment-to: %w", err)
	}
	return a.printer(o), nil
}

// write gives fill the target. A regular file is replaced only after fill has succeeded.
func (t attachmentTarget) write(a *app, fill func(io.Writer) error) error {
	name := *t.File
	if name == "-" {
		return fill(a.stdout)
	}
	if info, err := os.Stat(name); err != nil || info.Mode().IsRegular() {
		if target, err := filepath.EvalSymlinks(name); err == nil {
			name = target
		}
		return replaceFile(name, fill)
	}
	special, err := os.OpenFile(name, os.O_WRONLY, 0) // a device or a named pipe
	if err != nil {
		return err
	}
	defer func() { _ = special.Close() }() // it buffers nothing
	return fill(special)
}

// save downloads a stored attachment to the target.
func (t attachmentTarget) save(ctx context.Context, a *app, client *fitz.Client, attachment fitz.Attachment) error {
	return t.write(a, func(w io.Writer) error {
		bar := a.startProgress("receiving", attachment.Size)
		defer bar.stop()
		return client.Download(ctx, attachment, io.MultiWriter(w, bar))
	})
}

// saveOf is save for the attachment of a key or record, which must have one if the flag is given.
func (t attachmentTarget) saveOf(ctx context.Context, a *app, client *fitz.Client, what string, attachment *fitz.Attachment) error {
	switch {
	case !t.given():
		return nil
	case attachment == nil:
		return &fitz.Error{Code: fitz.CodeAttachmentNotFound, Text: fmt.Sprintf("the %s has no attachment", what)}
	}
	return t.save(ctx, a, client, *attachment)
}

// withAttachment adds the size of an attachment to an object, if there is one. Its ID is a secret, and is not printed.
func withAttachment(object map[string]any, attachment *fitz.Attachment) map[string]any {
	if attachment != nil {
		object["attachment_bytes"] = attachment.Size
	}
	return object
}
