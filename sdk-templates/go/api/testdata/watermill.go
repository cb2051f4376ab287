package fitzwatermill

import (
	"fmt"
	"strings"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// Probe prints the defaults, the routes of sample topics and groups, and how sample messages are stored and read.
func Probe() {
	sample := func(name string, value any) { fmt.Printf("sample\tfitzwatermill %s\t%v\n", name, value) }
	subscriber, err := NewSubscriber(new(fitz.Client), SubscriberConfig{})
	if err != nil {
		panic(err)
	}
	sample("default CloseTimeout", subscriber.config.CloseTimeout)
	sample("default NackDelay without a group", followerNackDelay)
	for _, n := range []Namespace{{}, {Realm: "shop", Area: "events"}} {
		for _, name := range []string{"orders", "a/b*%:ü", "__realm__", strings.Repeat("long", 12)} {
			sample(fmt.Sprintf("stream of %q in %s/%s", name, n.Realm, n.Area), n.Stream(name))
			sample(fmt.Sprintf("queue of %q in %s/%s", name, n.Realm, n.Area), n.Queue(name, name))
		}
	}

	m := message.NewMessage("id", []byte("payload"))
	m.Metadata = message.Metadata{"plain": "a b", "fitz-offset": "a&b"}
	entry, err := encode(m)
	if err != nil {
		panic(err)
	}
	sample("record body and metadata", fmt.Sprintf("%q %q", entry.Body, entry.Metadata))
	for name, value := range entry.Headers {
		sample("record header "+name, value)
	}
	for _, headers := range []map[string]string{{}, {"watermill-uuid": "id", "watermill-overflow": "1", "plain": "a b"}} {
		m, err := decode(fitz.StreamRecord{
			Route: "stream://a/b/c", Offset: 7, Body: []byte("payload"), Metadata: []byte("more=a%26b"), Headers: headers,
		})
		if err != nil {
			panic(err)
		}
		sample(fmt.Sprint("message of a record with ", headers), fmt.Sprintf("%q %q %q", m.UUID, m.Payload, m.Metadata))
	}
}
