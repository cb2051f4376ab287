package supervise

import (
	"context"
	"fmt"
	"io"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// AttachmentsFlag is the flag of a command that passes attachments to the command it runs.
type AttachmentsFlag struct {
	Taken bool `name:"attachments" help:"Also take work that has an attachment. The command reads it once, as a stream, from the path in FITZ_ATTACHMENT."`
}

// AttachmentsHelp is the part of a help text that describes --attachments.
const AttachmentsHelp = `With --attachments, FITZ_ATTACHMENT names a pipe with the attachment, or is empty if there is none. If the transfer fails, the
command is killed before it can see the end of the pipe.`

// RunAttached is like Run for work that may have an attachment, which the program reads from a
// pipe.
func (w *Worker) RunAttached(
	ctx context.Context, body []byte, attachment *fitz.Attachment, pass func(output io.Reader) error, variables ...string,
) error {
	if attachment == nil {
		return w.Run(ctx, body, pass, append(variables, "FITZ_ATTACHMENT=")...)
	}
	pipe, err := newAttachmentPipe()
	if err != nil {
		return err
	}
	running, cancel := context.WithCancel(ctx)
	defer cancel()
	failed := make(chan error, 1)
	go func() {
		err := w.Client.Download(running, *attachment, pipe)
		if err == nil {
			pipe.finish()
		}
		if running.Err() != nil {
			err = nil // the command has ended, or is being killed
		}
		failed <- err
		if err != nil {
			cancel()
		}
	}()
	err = w.runWith(running, body, pipe.inherited, pass, append(variables, "FITZ_ATTACHMENT="+pipe.path))
	cancel()
	pipe.close()
	if cause := <-failed; cause != nil {
		return fmt.Errorf("the attachment: %w", cause)
	}
	return err
}
