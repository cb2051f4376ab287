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

var longHeadAnswer = fmt.Sprintf("HTTP/1.1 431 Request Header Fields Too Large\r\nContent-Type: application/json\r\n"+
	"Content-Length: %d\r\nConnection: close\r\n\r\n%s", len(longHeadFailure), longHeadFailure)

// adminListener gives that answer the form of every other error of the admin interface.
type adminListener struct{ net.Listener }

// Accept is part of net.Listener.
func (l adminListener) Accept() (net.Conn, error) {
	nc, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	nc.(*transport.Accepted).ReplaceAnswer(bareLongHead, longHeadAnswer)
	return nc, nil
}
