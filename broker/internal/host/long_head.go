package host

import (
	"fmt"
	"net"

	"github.com/fitzwire/fitz/broker/transport"
)

// bareLongHead is what net/http writes, in one piece, to a request whose head exceeds its limit. No
// handler sees that request.
const bareLongHead = "HTTP/1.1 431 Request Header Fields Too Large\r\nContent-Type: text/plain; charset=utf-8\r\n" +
	"Connection: close\r\n\r\n431 Request Header Fields Too Large"

const longHeadFailure = `{"error":{"code":"request.too_large",` +
	`"message":"the URL and headers exceed http_header_bytes_max; send a long list of ids in the body"}}` + "\n"

// explainLongHeads gives that answer the form of the listener's other errors.
func explainLongHeads(listener net.Listener, contentType, body string) net.Listener {
	return longHeadListener{listener, fmt.Sprintf("HTTP/1.1 431 Request Header Fields Too Large\r\nContent-Type: %s\r\n"+
		"Content-Length: %d\r\nConnection: close\r\n\r\n%s", contentType, len(body), body)}
}

type longHeadListener struct {
	net.Listener
	answer string
}

// Accept is part of net.Listener.
func (l longHeadListener) Accept() (net.Conn, error) {
	nc, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	nc.(*transport.Accepted).ReplaceAnswer(bareLongHead, l.answer)
	return nc, nil
}
