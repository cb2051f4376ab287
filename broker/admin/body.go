package admin

import (
	"io"
	"net/http"
	"sync"
	"time"
)

const (
	// readWindow is how long a client may take for one part of a request's body.
	readWindow = time.Minute
	// discardWindow is how long a client that still sends gets to read an early answer.
	discardWindow = 2 * time.Second
)

// steadyBody lets a request's body take any time, while the client sends each part within readWindow.
type steadyBody struct {
	io.ReadCloser
	control *http.ResponseController

	mu  sync.Mutex // a proxy may still read after it has answered
	err error      // of the last read
}

// newSteadyBody also lets the answer precede the end of the body. A writer without deadlines, or of HTTP/2, needs neither.
func newSteadyBody(w http.ResponseWriter, r *http.Request) *steadyBody {
	control := http.NewResponseController(w)
	_ = control.EnableFullDuplex()
	return &steadyBody{ReadCloser: r.Body, control: control}
}

func (b *steadyBody) Read(p []byte) (n int, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.err != nil { // a later deadline would cancel the request, whose connection the server now watches
		return 0, b.err
	}
	_ = b.control.SetReadDeadline(time.Now().Add(readWindow))
	n, b.err = b.ReadCloser.Read(p)
	return n, b.err
}

// Close leaves the body open for discardRest. The server closes it.
func (b *steadyBody) Close() error { return nil }

// discardRest follows the answer. Closing a connection with unread bytes resets it, which could take the answer with it.
func (b *steadyBody) discardRest() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.err != nil {
		return
	}
	_ = b.control.Flush()
	_ = b.control.SetReadDeadline(time.Now().Add(discardWindow))
	_, _ = io.Copy(io.Discard, b.ReadCloser) // it ends when the client has read the answer, and closes
	b.err = http.ErrBodyReadAfterClose
}
