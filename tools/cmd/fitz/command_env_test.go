package main

import (
	"os"
	"testing"
)

func TestCommandGetsTheAddress(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.ok(onQueue("send a"), "")
	for _, line := range []string{"lease acquire " + leased, "kv hold kv://r/a/k leader", onQueue("work")} {
		command := s.start(line + " -- sh -c echo~$FITZ_URL")
		command.next(s.proxy.url())
		if line == onQueue("work") {
			command.signal(os.Interrupt)
		}
		command.end(exitOK)
	}
}
