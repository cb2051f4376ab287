package e2e_test

import (
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

var newPipe = &wire.AttachmentCreateRequest{Route: "rpc://work", Pipe: true}

// upload stores a file, or returns the message of the request that fails.
func (c tenant) upload(payload []byte) (refusal string) {
	var created wire.AttachmentCreateReply
	refusal = c.try(wire.TypeAttachmentCreate, &wire.AttachmentCreateRequest{Route: jobQueue}, &created)
	for n := 0; refusal == "" && n <= len(payload)/bounds.AttachmentBlockBytes; n++ {
		refusal = c.try(wire.TypeAttachmentWrite, storetest.Block(created.Key, payload, uint32(n)), nil)
	}
	return refusal
}

func fillPipes(t *testing.T, w *tenancy) {
	c := w.session(greedy)
	expectUse(t, uint64(until(t, "attachment_pipe_bytes_max", func(int) string { return c.try(wire.TypeAttachmentCreate, newPipe, nil) })))
}

// T-14, ST-21: files in memory count as stored data, and their space comes back.
func TestFilesLeaveOtherFamiliesTheirShare(t *testing.T) {
	w := startTenancy(t, "", 0, "--limit", "storage_memory_bytes_max=8MiB,attachment_idle_ms=1000")
	c := w.session(greedy)
	files := until(t, reservedForOthers, func(int) string { return c.upload(noise(2 * large)) })
	if s := w.Status(); s.Tenants[0].StorageBytes < 5<<20 || s.Attachments.Files != uint64(files) || s.Storage.Bytes < s.Attachments.Bytes {
		t.Errorf("after %d files: %+v, %+v, %+v", files, s.Tenants[0], s.Attachments, s.Storage)
	}
	w.session(modest).work()
	for range 8 {
		w.clock.Advance(250 * time.Millisecond)
		if err := w.Settle(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if refusal := c.upload(noise(4 << 20)); refusal != "" {
		t.Errorf("after the sweep: %s", refusal)
	}
}

// T-01
func TestCreateNeedsWriteAccessToARouteWithPayloads(t *testing.T) {
	w := startTenancy(t, "", 0)
	c := w.dial(rawclient.TCP)
	enter(t, c, greedy, "queue://r/a/mine#write", "queue://r/a/theirs#read", "kv://r/**", "rpc://served#*", "notice://**",
		"queue://r/a/out#send", "queue://r/a/in#consume", "rpc://asked#call", "rpc://answered#serve", "rpc://seen#read")
	for route, want := range map[string]wire.Code{
		"queue://r/a/mine": 0, "kv://r/a/k": 0, "r/a/k": 0, "rpc://served": 0,
		"queue://r/a/out": 0, "rpc://asked": 0, "rpc://answered": 0,
		"queue://r/a/in": wire.CodeAttachmentUnauthorized, "rpc://seen": wire.CodeAttachmentUnauthorized,
		"queue://r/a/theirs": wire.CodeAttachmentUnauthorized, "stream://r/a/s": wire.CodeAttachmentUnauthorized,
		"notice://r/a/n": wire.CodeAttachmentBadRequest, "queue://r/a/*": wire.CodeAttachmentBadRequest, "": wire.CodeAttachmentBadRequest,
		"kv://r/a/" + strings.Repeat("x", 100) + "/y": wire.CodeAttachmentBadRequest,
	} {
		c.Request(1, wire.TypeAttachmentCreate, &wire.AttachmentCreateRequest{Route: route})
		if got, _ := wire.DecodeRefusal(c.Expect(1, wire.TypeAttachmentCreate)); got.Code != want {
			t.Errorf("%q gives %v, want %v", route, got.Code, want)
		}
	}
}

// T-06, T-07: parked blocks do not pause their session, CANCEL reaches them, and a lost connection aborts its pipes.
func TestParkedBlocksInASession(t *testing.T) {
	w := startTenancy(t, "", 0, "--limit", "session_in_flight_max=4")
	writer, reader := w.session(greedy), w.session(greedy)
	var cancelled, cut wire.AttachmentCreateReply
	writer.must(wire.TypeAttachmentCreate, newPipe, &cancelled)
	writer.must(wire.TypeAttachmentCreate, newPipe, &cut)
	for n := range uint32(8) {
		reader.Request(10+uint64(n), wire.TypeAttachmentRead, &wire.AttachmentReadRequest{ID: cut.ID, Block: n})
	}
	reader.Request(2, wire.TypeAttachmentRead, &wire.AttachmentReadRequest{ID: cancelled.ID})
	reader.Request(0, wire.TypeCancel, &wire.Cancel{CorrelationID: 2})
	reader.ExpectRefusal(2, wire.TypeAttachmentRead, wire.CodeRequestCancelled)
	reader.Expect(0, wire.TypeCancelled)
	_ = writer.Conn.Close()
	for n := range uint64(8) {
		reader.ExpectRefusal(10+n, wire.TypeAttachmentRead, wire.CodeAttachmentAborted)
	}
	if load := w.Load(); load.Transfers != 0 {
		t.Errorf("%d transfers are left", load.Transfers)
	}
}
