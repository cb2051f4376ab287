package supervise

import (
	"context"
	"crypto/rand"
	"net"
	"os"
	"sync"

	"github.com/fitzwire/fitz/internal/namedpipe"
)

// attachmentPipe carries an attachment to a command, as a named pipe that this user can open once.
type attachmentPipe struct {
	path      string     // from which the command reads
	inherited []*os.File // none

	reader func() (net.Conn, error) // waits until the command has opened the pipe
	closed <-chan struct{}
	close  func() // interrupts a write, and frees the pipe
}

func newAttachmentPipe() (*attachmentPipe, error) {
	name := "fitz-attachment-" + rand.Text()
	listener, err := namedpipe.Listen(name, namedpipe.Options{Once: true})
	if err != nil {
		return nil, err
	}
	open, cancel := context.WithCancel(context.Background())
	context.AfterFunc(open, func() { _ = listener.Close() })
	reader := sync.OnceValues(func() (net.Conn, error) {
		defer listener.Close()
		conn, err := listener.Accept()
		if err == nil {
			context.AfterFunc(open, func() { _ = conn.Close() })
		}
		return conn, err
	})
	return &attachmentPipe{path: namedpipe.Prefix + name, reader: reader, closed: open.Done(), close: cancel}, nil
}

// Write blocks until close if the command has stopped reading, which is no failure of the transfer.
func (p *attachmentPipe) Write(data []byte) (int, error) {
	conn, err := p.reader()
	if err != nil {
		return 0, err
	}
	n, err := conn.Write(data)
	if err != nil {
		<-p.closed
	}
	return n, err
}

// finish lets the command see the end of the attachment.
func (p *attachmentPipe) finish() {
	if conn, err := p.reader(); err == nil {
		_ = conn.(*namedpipe.Conn).CloseWrite() // it reports that it has closed the pipe
	}
}
