package main

import (
	"context"
	"fmt"
	"io"
	"os"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// attachmentsFlag is the flag of a command that passes attachments to the command it runs.
type attachmentsFlag struct {
	Taken bool `name:"attachments" help:"Also take work that has an attachment. The command reads it once, as a stream, from the path in FITZ_ATTACHMENT."`
}

// attachmentsHelp is the part of a help text that describes --attachments.
const attachmentsHelp = `With --attachments, FITZ_ATTACHMENT names a pipe with the attachment, or is empty if there is none. If the transfer fails, the
command is killed before it can see the end of the pipe.`

// runAttached is run for work that may have an attachment, which the command gets as file descriptor 3.
func (w *worker) runAttached(
	ctx context.Context, body []byte, attachment *fitz.Attachment, pass func(output io.Reader) error, variables ...string,
) error {
	if attachment == nil {
		return w.run(ctx, body, pass, append(variables, "FITZ_ATTACHMENT=")...)
	}
	theirs, ours, err := os.Pipe()
	if err != nil {
		return err
	}
	defer theirs.Close() // open until then, so that a command that does not read is no failure of the transfer
	running, cancel := context.WithCancel(ctx)
	defer cancel()
	failed := make(chan error, 1)
	go func() {
		err := w.client.Download(running, *attachment, ours)
		if err == nil {
			_ = ours.Close()
		}
		if running.Err() != nil {
			err = nil // the command has ended, or is being killed
		}
		failed <- err
		if err != nil {
			cancel()
		}
	}()
	err = w.runWith(running, body, []*os.File{theirs}, pass, append(variables, "FITZ_ATTACHMENT=/dev/fd/3"))
	cancel()
	_ = ours.Close()
	if cause := <-failed; cause != nil {
		return fmt.Errorf("the attachment: %w", cause)
	}
	return err
}
