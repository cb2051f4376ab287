package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"

	"github.com/nats-io/nats.go/jetstream"
)

// jetConn is a raw client of JetStream. Answers and deliveries come to its inbox.
type jetConn struct {
	natsConn
	inbox    string
	replyTo  []byte // of the last message
	sequence uint64 // of the last message that it has published
}

func (b *bench) dialJetStream(s *server, name string) (*jetConn, error) {
	c, err := b.dialNATS(s, "_INBOX."+name)
	return &jetConn{natsConn: c, inbox: "_INBOX." + name}, err
}

func (c *jetConn) request(subject string, body []byte) { c.publish(subject+" "+c.inbox, body) }

// receive returns the body of the next message.
func (c *jetConn) receive() ([]byte, error) {
	line, err := c.in.ReadSlice('\n')
	if err != nil {
		return nil, err
	}
	_, rest, _ := bytes.Cut(line, []byte(" 1 ")) // behind the subject and the number of the subscription
	sizeAt := bytes.LastIndexByte(rest, ' ') + 1
	size, err := strconv.Atoi(string(bytes.TrimSpace(rest[sizeAt:])))
	if err != nil || !bytes.HasPrefix(line, []byte("MSG ")) {
		return nil, fmt.Errorf("got %q, want a message", line)
	}
	c.replyTo = append(c.replyTo[:0], bytes.TrimSpace(rest[:sizeAt])...)
	body, err := c.take(size + len("\r\n"))
	if err != nil {
		return nil, err
	}
	return body[:size], nil
}

func (c *jetConn) call(subject string, body []byte) ([]byte, error) {
	c.request(subject, body)
	if err := c.flush(); err != nil {
		return nil, err
	}
	return c.receive()
}

func (c *jetConn) manage(operation string, config any) error {
	text, err := json.Marshal(config)
	if err == nil {
		text, err = c.call("$JS.API."+operation, text)
	}
	if err == nil && bytes.Contains(text, []byte(`"error"`)) {
		return fmt.Errorf("%s refused: %s", operation, text)
	}
	return err
}

// addStream creates a stream in files whose name is its subject, unless it exists.
func (c *jetConn) addStream(name string, retention jetstream.RetentionPolicy) error {
	return c.manage("STREAM.CREATE."+name, jetstream.StreamConfig{Name: name, Retention: retention, Storage: jetstream.FileStorage})
}

// addConsumer creates a consumer, unless it exists, and returns the subject at which it is asked for messages.
func (c *jetConn) addConsumer(stream string, config jetstream.ConsumerConfig) (pull string, err error) {
	name := stream + "." + config.Name
	return "$JS.API.CONSUMER.MSG.NEXT." + name, c.manage("CONSUMER.CREATE."+name, map[string]any{"stream_name": stream, "config": config})
}

// stored verifies the acknowledgement of a publish.
func (c *jetConn) stored() error {
	ack, err := c.receive()
	if err != nil {
		return err
	}
	_, digits, _ := bytes.Cut(bytes.TrimSuffix(ack, []byte("}")), []byte(`"seq":`))
	sequence, err := strconv.ParseUint(string(digits), 10, 64)
	if err != nil || sequence <= c.sequence {
		return fmt.Errorf("got %q behind sequence %d", ack, c.sequence)
	}
	c.sequence = sequence
	return nil
}

// store publishes n records in one write, and waits for their acknowledgements.
func (c *jetConn) store(subject string, first, n int) error {
	subjects := subject + " " + c.inbox
	for i := range n {
		c.publish(subjects, record(first+i))
	}
	err := c.flush()
	for i := 0; i < n && err == nil; i++ {
		err = c.stored()
	}
	return err
}

// expect verifies that the next message is the record of that number.
func (c *jetConn) expect(number int) error {
	body, err := c.receive()
	if err != nil {
		return err
	}
	return expectRecord(body, number)
}
