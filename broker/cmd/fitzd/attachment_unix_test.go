//go:build unix

package main

import (
	"bytes"
	"crypto/rand"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/broker/internal/program"
	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const fileQueue = "queue://r/a/files"

func (p *process) dialTransfer() *caller {
	c := &caller{Client: rawclient.Dial(p.T, rawclient.TCP, p.addresses["tcp"]), tb: p.T}
	hello := &wire.ClientHello{Capabilities: wire.CapLifecycle | wire.CapTransfer, SDKName: "raw", SDKVersion: "1"}
	c.exchange(append(rawclient.Record(wire.TypeConnect, nil), rawclient.Encode(p.T, wire.TypeClientHello, hello)...))
	return c
}

// upload writes the first blocks of a payload.
func (c *caller) upload(payload []byte, blocks uint32) (created wire.AttachmentCreateReply) {
	c.call(wire.TypeAttachmentCreate, &wire.AttachmentCreateRequest{Route: fileQueue}, &created)
	for n := range blocks {
		c.call(wire.TypeAttachmentWrite, storetest.Block(created.Key, payload, n), nil)
	}
	return created
}

func (c *caller) download(id [16]byte) (payload []byte) {
	var block wire.AttachmentReadReply
	for n := uint32(0); c.call(wire.TypeAttachmentRead, &wire.AttachmentReadRequest{ID: id, Block: n}, &block); n++ {
		if payload = append(payload, block.Data...); len(block.Data) < bounds.AttachmentBlockBytes {
			break
		}
	}
	return payload
}

// T-10 to T-13: a kill takes the unfinished upload and nothing else. A check finds a corrupt file, and a salvage removes its message.
func TestKilledBetweenUploadAndRead(t *testing.T) {
	const blocks = 140 // more than are written between two syncs
	dir, payload := filepath.Join(t.TempDir(), "data"), make([]byte, blocks*bounds.AttachmentBlockBytes-1)
	rand.Read(payload)
	p := serve(t, fault{}, dir)
	c := p.dialTransfer()
	sent, cut := c.upload(payload, blocks), c.upload(payload, 2)
	c.upload(nil, 1) // which no message will name
	files := []wire.QueueFile{{ID: sent.ID, Size: uint64(len(payload))}}
	c.call(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: fileQueue, Files: files, HasFiles: true}, nil)
	c.expectSuccess()
	p.kill()
	if summary := checkData(t, dir); !strings.Contains(summary, "attachments: 1 files") {
		t.Errorf("fitzd check prints:\n%s", summary)
	}

	p = serve(t, fault{}, dir, "--limit", "attachment_idle_ms=20")
	p.until("swept", func(s adminapi.Status) bool {
		return s.Attachments.Files == 1 && s.Attachments.Bytes == uint64(len(payload))
	})
	c = p.dialTransfer()
	c.call(wire.TypeAttachmentWrite, storetest.Block(cut.Key, payload, 2), nil)
	c.expectRefusal(wire.CodeAttachmentNotFound, "restart")
	var taken wire.QueueTakeReply
	c.call(wire.TypeQueueTake, &wire.QueueTakeRequest{Selector: fileQueue, Reservation: 60, Batch: 1, Attachments: true, HasAttachments: true}, &taken)
	if len(taken.Files) != 1 || !bytes.Equal(c.download(taken.Files[0].ID), payload) {
		t.Errorf("the message has the files %v, which differ from what was sent: %v", taken.Files, c.err)
	}
	p.kill()

	left, _ := filepath.Glob(filepath.Join(dir, "attachments", "*"))
	if info, err := os.Stat(left[0]); err != nil || len(left) != 1 || info.Size() != int64(len(payload))+4*blocks {
		t.Fatalf("the directory has %v", left)
	}
	writeFile(t, left[0], payload)
	if code, _, stderr := command(t, "check", dir); code == program.ExitDone || !strings.Contains(stderr, "block 0 has a wrong checksum") {
		t.Errorf("fitzd check of a corrupt file: exit %d\n%s", code, stderr)
	}
	code, losses, stderr := command(t, "salvage", dir, dir+".new")
	if code != program.ExitLosses || !strings.Contains(losses, "its large body or attachment is corrupt") || !strings.Contains(losses, fileQueue) {
		t.Errorf("fitzd salvage: exit %d\n%s%s", code, losses, stderr)
	}
	if strings.Contains(losses, "is intact") || !strings.HasSuffix(losses, "is usable, with the losses listed above\n") {
		t.Errorf("fitzd salvage calls a copy with losses intact:\n%s", losses)
	}
}
