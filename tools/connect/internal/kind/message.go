package kind

// The headers that carry a Kafka record's key, as text or in base64.
const (
	KeyHeader       = "kafka-key"
	BinaryKeyHeader = "kafka-key-base64"
)

// Message is one message of a foreign system. Its strings are untrusted, and may hold any bytes.
type Message struct {
	Topic string
	// Headers also hold the protocol's standard properties, under names such as kafka-timestamp.
	Headers map[string]string
	// Query is the query string of an HTTP request, without its question mark.
	Query string
	Body  []byte
	// Tombstone says that the message has no body at all, which in Kafka deletes its key.
	Tombstone bool
	// ID is the same in every delivery of the message, and never that of another message. It is empty if the source
	// has no such ID.
	ID string

	// OnPlaced is for sinks, which call it through Placed.
	OnPlaced func()
	// Job is for sinks: the queue's job that the message comes from.
	Job Job

	// The remaining fields are for sources.

	// SenderKey says that the sender chose ID as an idempotency key, which is honoured even without Options.Suppress.
	SenderKey bool
	// Problem makes the message a dead letter, with the error as its reason.
	Problem error
	// Token is whatever Ack needs.
	Token any
}

// Job is one delivery of a queue's job.
type Job struct {
	Route   string
	ID      uint64
	Attempt int // from 1
	// SetResult sets the result that is stored if Send succeeds.
	SetResult func([]byte) error
}

// Size returns the bytes of a message's body, topic, query and headers.
func (m Message) Size() int {
	size := len(m.Body) + len(m.Topic) + len(m.Query)
	for name, value := range m.Headers {
		size += len(name) + len(value)
	}
	return size
}

// Placed tells the runner that no later Send can overtake this message, for example because it is in the connection's
// write buffer. The next message of its order key is then sent without waiting for this one's acknowledgement. Further
// calls do nothing.
func (m Message) Placed() {
	if m.OnPlaced != nil {
		m.OnPlaced()
	}
}

// TopicOrKey returns the order key of a message whose receiver takes several messages at once: its record key, or else
// its topic.
func (m Message) TopicOrKey() string {
	for _, name := range []string{KeyHeader, BinaryKeyHeader} {
		if key, found := m.Headers[name]; found {
			return name + "\x00" + key
		}
	}
	return m.Topic
}
