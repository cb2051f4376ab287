package main

import (
	"context"
	"fmt"
	"os"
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

func TestWorkPassesHeaders(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.ok("stream consumer create queue://r/a/q --from stream://r/a/*", "")
	s.ok("stream append stream://r/a/k x --type paid --header fitz_type=other --header Trace.id=a=b --header nul=\x00 "+
		"--header A=1 --header a.b=1 --header a_b=2", "")
	worker := s.start("queue work queue://r/a/q --json -- sh -c env~|~grep~^FITZ_HEADER_~|~grep~-v~TIME~|~LC_ALL=C~sort")
	worker.next("FITZ_HEADER_A=1", "FITZ_HEADER_FITZ_OFFSET=0", "FITZ_HEADER_FITZ_STREAM=stream://r/a/k",
		"FITZ_HEADER_FITZ_TYPE=paid", "FITZ_HEADER_TRACE_ID=a=b")
	worker.messages.line(`{"headers_left_out":["a.b","a_b","fitz_type","nul"]`)
	worker.signal(os.Interrupt)
	worker.end(exitOK)
}
