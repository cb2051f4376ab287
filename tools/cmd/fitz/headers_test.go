//go:build unix

package main

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

func TestRecordsHaveTypeAndHeaders(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	const add = "stream append stream://r/a/k "
	s.steps(
		step{line: add + "x --header k", code: exitUsage, message: "NAME=VALUE"},
		step{line: add + "x --header k=1 --header k=2", code: exitUsage, message: "twice"},
		step{line: add + "--lines --header k=" + strings.Repeat("v", 4000), input: "x\ny\n", code: exitUsage, message: "stream_headers_bytes_max"},
		step{line: add + "--lines --type paid --header k=a=b,c --header empty=", input: "x\ny\n"},
	)
	for _, line := range []string{"stream last stream://r/a/k", "stream read stream://r/** --limit 1"} {
		var record struct {
			Type    string
			Headers map[string]string
		}
		s.object(line, &record)
		if got := fmt.Sprint(record); got != "{paid map[empty: k:a=b,c]}" {
			t.Errorf("%s: %s", line, got)
		}
	}
}

func TestCallHasHeaders(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	echo := func(_ context.Context, r *fitz.RPCRequest) ([]byte, error) { return fmt.Append(nil, r.Headers), nil }
	client, err := fitz.Connect(t.Context(), s.proxy.url())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if _, err := client.RPC().Serve(t.Context(), "rpc://r/echo", echo, nil); err != nil {
		t.Fatal(err)
	}
	s.steps(
		step{line: "rpc call rpc://r/echo --header a=1 --header b=", out: "map[a:1 b:]"},
		step{line: "rpc call rpc://r/echo", out: "map[]"},
		step{line: "rpc call rpc://r/echo --header =1", code: exitUsage, message: "NAME=VALUE"},
	)
}
