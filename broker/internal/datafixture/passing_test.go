package main

import "github.com/fitzwire/fitz/generated/go/wire"

// readPassing returns the facts of the consumer with a passed stream, which are none before format 10.
func readPassing(s site) []string {
	c, out := s.dialPassing(), facts{number: controlFamily}
	defer c.close()
	var last wire.StreamLastReply
	c.call(wire.TypeStreamLast, &wire.StreamLastRequest{Route: passedStream}, &last)
	if !last.HasEntry {
		return nil
	}
	out.addPassed(c.passingInfo())
	return out.lines
}
