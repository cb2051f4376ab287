//go:build !windows

package supervise

import "os"

// attachmentPipe carries an attachment to a command, as its file descriptor 3.
type attachmentPipe struct {
	path      string     // from which the command reads
	inherited []*os.File // open until close, so that a command that does not read is no failure of the transfer
	ours      *os.File
}

func newAttachmentPipe() (*attachmentPipe, error) {
	theirs, ours, err := os.Pipe()
	return &attachmentPipe{path: "/dev/fd/3", inherited: []*os.File{theirs}, ours: ours}, err
}

func (p *attachmentPipe) Write(data []byte) (int, error) { return p.ours.Write(data) }

// finish lets the command see the end of the attachment.
func (p *attachmentPipe) finish() { _ = p.ours.Close() }

// close interrupts a write, and frees the pipe.
func (p *attachmentPipe) close() { _, _ = p.ours.Close(), p.inherited[0].Close() }
