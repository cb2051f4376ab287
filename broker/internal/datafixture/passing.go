package main

import "github.com/fitzwire/fitz/generated/go/wire"

// The consumer with a passed stream (format 10) is in the family of job control.
const (
	passedStream = "stream://acme/passed/größe"
	passingQueue = "queue://acme/passed/fed"
)

func (s site) dialPassing() *client {
	return s.dialWith(controlFamily, wire.CapLifecycle|wire.CapOneRequest|wire.CapStreamControl|wire.CapConsumerWatch)
}

func (f *facts) addPassed(c wire.StreamConsumerInfoReply) {
	f.add("consumer at %d with %d jobs has passed %d offsets of %d streams, most of %s",
		c.Position, c.Unfinished, c.PassedOffsets, c.PassedStreams, show(c.FurthestPassed))
}

func (c *client) passingInfo() (info wire.StreamConsumerInfoReply) {
	c.call(wire.TypeStreamConsumerInfo, &wire.StreamConsumerInfoRequest{Queue: passingQueue}, &info)
	return info
}

// writePassing stores a consumer that has passed three of a stream's seven records, and returns the facts.
func writePassing(s site) []string {
	c, out := s.dialPassing(), facts{number: controlFamily}
	defer c.close()
	c.call(wire.TypeStreamAppendBatch,
		&wire.StreamAppendBatchRequest{Route: passedStream, Sync: true, Records: make([]wire.StreamNewRecord, 7)}, nil)
	c.call(wire.TypeStreamCreateConsumer, &wire.StreamCreateConsumerRequest{
		Queue: passingQueue, Selector: "stream://acme/passed/*", Window: 9, HasWindow: true,
	}, nil)
	await("a passed stream", func() bool { return c.passingInfo().PassedStreams > 0 })
	out.addPassed(wire.StreamConsumerInfoReply{
		Position: 7, Unfinished: 4, PassedStreams: 1, PassedOffsets: 3, FurthestPassed: passedStream,
	})
	return out.lines
}
