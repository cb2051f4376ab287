package main

import (
	"fmt"
	"strconv"
)

type natsConn struct{ *conn }

// dialNATS connects, and returns when the server has the subscriptions, which are numbered from 1.
func (b *bench) dialNATS(s *server, subjects ...string) (natsConn, error) {
	c, err := b.dial(s)
	if err != nil {
		return natsConn{}, err
	}
	if _, err := c.in.ReadSlice('\n'); err != nil { // INFO
		return natsConn{}, err
	}
	c.out = append(c.out, `CONNECT {"verbose":false,"pedantic":false}`+"\r\n"...)
	for i, subject := range subjects {
		c.out = fmt.Appendf(c.out, "SUB %s %d\r\n", subject, i+1)
	}
	c.out = append(c.out, "PING\r\n"...)
	if err := c.flush(); err != nil {
		return natsConn{}, err
	}
	return natsConn{c}, c.expectLine("PONG\r\n")
}

func (c natsConn) publish(subject string, body []byte) {
	out := append(append(c.out, "PUB "...), subject...)
	out = strconv.AppendInt(append(out, ' '), int64(len(body)), 10)
	c.out = append(append(append(out, "\r\n"...), body...), "\r\n"...)
}

// natsHead is the line before a message for the first subscription.
func natsHead(subject string, size int) string { return fmt.Sprintf("MSG %s 1 %d\r\n", subject, size) }

// message returns the body of the next message, which must have that head.
func (c natsConn) message(head string, size int) ([]byte, error) {
	if err := c.expectLine(head); err != nil {
		return nil, err
	}
	body, err := c.take(size + len("\r\n"))
	if err != nil {
		return nil, err
	}
	return body[:size], nil
}
