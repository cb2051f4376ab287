package amqp

import (
	"encoding/json"
	"fmt"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

// propertyBytes is more than a header frame needs for everything but the headers.
const propertyBytes = 2048

// directReplyTo makes RabbitMQ close the channel of a publisher that does not consume its replies.
const directReplyTo = "amq.rabbitmq.reply-to"

func incoming(d amqp.Delivery) kind.Message {
	m := kind.Message{
		Topic: d.RoutingKey, Body: d.Body, ID: d.MessageId, Token: d.DeliveryTag, Headers: map[string]string{},
	}
	for name, value := range d.Headers {
		m.Headers[name] = text(value)
	}
	for _, property := range [...][2]string{
		{"content-type", d.ContentType}, {"content-encoding", d.ContentEncoding}, {"correlation-id", d.CorrelationId},
		{"reply-to", d.ReplyTo}, {"type", d.Type}, {"message-id", d.MessageId},
	} {
		if property[1] != "" {
			m.Headers[property[0]] = property[1]
		}
	}
	return m
}

// text converts a header's value. Numbers, lists and tables become JSON.
func text(value any) string {
	switch v := value.(type) {
	case string:
		return v
	case []byte:
		return string(v)
	case time.Time:
		return v.UTC().Format(time.RFC3339)
	}
	if encoded, err := json.Marshal(value); err == nil {
		return string(encoded)
	}
	return fmt.Sprint(value) // NaN, for example
}

// outgoing converts a message for a sink. All headers must fit one frame, or the server closes the connection.
func outgoing(m kind.Message, frameBytes int) (amqp.Publishing, error) {
	out := amqp.Publishing{DeliveryMode: amqp.Persistent, MessageId: m.ID, Body: m.Body, Headers: amqp.Table{}}
	size := propertyBytes
	for name, value := range m.Headers {
		var property *string
		switch name {
		case "content-type":
			property = &out.ContentType
		case "content-encoding":
			property = &out.ContentEncoding
		case "correlation-id":
			property = &out.CorrelationId
		case "reply-to":
			property = &out.ReplyTo
		case "type":
			property = &out.Type
		case "CC", "BCC": // RabbitMQ would route the message to the queues that they name
			continue
		}
		if len(name) > shortStringMax || property != nil && len(value) > shortStringMax {
			return out, fmt.Errorf("the header %.40q exceeds AMQP's limit of %d bytes", name, shortStringMax)
		}
		if property != nil {
			*property = value
			continue
		}
		out.Headers[name] = value
		size += len(name) + len(value) + 6 // a type and two lengths
	}
	if out.ReplyTo == directReplyTo {
		return out, fmt.Errorf("the header reply-to is %s, but a sink receives no replies", directReplyTo)
	}
	if size > frameBytes {
		return out, fmt.Errorf("the headers exceed the server's frame size of %d bytes", frameBytes)
	}
	return out, nil
}
