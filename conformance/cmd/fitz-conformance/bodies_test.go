package main

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/conformance/engine"
	"github.com/fitzwire/fitz/conformance/kit"
)

func TestBodiesNamesWhatItLeavesOut(t *testing.T) {
	source, err := kit.Open("../../..")
	if err != nil {
		t.Fatal(err)
	}
	c := source.Config()
	c.Select = engine.Selection{
		Scenarios:  []string{"KV-SDK-SIZES", "KV-SDK-TTL", "KV-SCAN", "STREAM-SDK-WRITER", "PLAIN-*"},
		Transports: []string{"tcp"}, Auth: []string{"token"},
	}
	var log strings.Builder
	if err := (&runCommand{Bodies: "100kB"}).padBodies(&c, &log); err != nil {
		t.Fatal(err)
	}
	const want = `left out: 1 of 4 scenarios with large bodies, because it tests a size limit: KV-SDK-SIZES
left out: 1 of 4 scenarios with large bodies, because raw peers test the exact frames: KV-SCAN
left out: steps of 1 scenarios with large bodies, because they are marked for small ones: STREAM-SDK-WRITER
`
	cases := []string{"KV-SDK-TTL/tcp/on/token", "STREAM-SDK-WRITER/tcp/on/token"}
	if log.String() != want || c.Bodies != 100_000 || !slices.Equal(c.Select.Cases, cases) {
		t.Errorf("%d bytes in %v\n%s", c.Bodies, c.Select.Cases, &log)
	}
	for _, size := range []string{"65535", "1MB", "large"} {
		if _, ok := errors.AsType[*usageError]((&runCommand{Bodies: size}).padBodies(&c, &log)); !ok {
			t.Errorf("--bodies %s is accepted", size)
		}
	}
}
