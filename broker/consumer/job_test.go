package consumer_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func (w world) appendRecords(route string, records ...record) {
	w.t.Helper()
	w.must(wire.TypeStreamAppendBatch, &wire.StreamAppendBatchRequest{Route: route, Records: records, Sync: true}, nil)
}

// S-93
func TestHeadersOfAJob(t *testing.T) {
	w := inMemory(t, nil)
	w.feed(every, 0)
	w.append(area+"other", "a")
	w.Advance(1500 * time.Millisecond)
	w.appendRecords(area+"x",
		record{Discriminator: "bezahlt\n✓", Metadata: []byte{0xff}, Headers: []wire.StreamHeader{{Key: "k", Value: "v"}}, HasHeaders: true},
		record{HasHeaders: true, Headers: []wire.StreamHeader{
			{Key: "fitz-stream", Value: "forged"}, {Key: "Fitz-Type", Value: "forged"}, {Key: "fitz-metadata-size", Value: "1"},
		}},
		record{Metadata: make([]byte, 2048)}, record{Metadata: make([]byte, 2049)})
	own := func(offset int) string {
		return fmt.Sprintf("{fitz-stream %sx} {fitz-offset %d} {fitz-time 2030-01-01T00:00:01.500Z}", area, offset)
	}
	all := w.peek(jobs)
	equal(t, fmt.Sprint(all[1].Headers), "[{k v} "+own(0)+" {fitz-type bezahlt\n✓} {fitz-metadata /w==}]")
	equal(t, fmt.Sprint(all[2].Headers), "["+own(1)+"]")
	equal(t, len(header(all[3].Headers, "fitz-metadata")), 2732)
	equal(t, fmt.Sprint(all[4].Headers), "["+own(3)+" {fitz-metadata-size 2049}]")
}

// S-93: whatever a stream accepts becomes a job that a worker can take.
func TestLargestRecordsBecomeJobs(t *testing.T) {
	w := inMemory(t, nil)
	queue := jobs + strings.Repeat("q", bounds.StreamConsumerQueueBytesMax-len(jobs))
	equal(t, w.create(creation{Queue: queue, Selector: every}), 0)
	var headers []wire.StreamHeader
	for i := range bounds.StreamHeadersMax {
		headers = append(headers, wire.StreamHeader{Key: fmt.Sprint(i)})
	}
	headers[0].Value = strings.Repeat("v", bounds.StreamHeadersBytesMax-domain.HeaderBytes(headers))
	longest := area + strings.Repeat("x", bounds.RouteBytesMax-len(area))
	w.appendRecords(longest, record{
		Discriminator: strings.Repeat("t", bounds.StreamDiscriminatorBytesMax), Metadata: make([]byte, 2048),
		Headers: headers, HasHeaders: true, Body: make([]byte, 50_000),
	})
	largest := bounds.StreamRecordBytesMax - len(area+"x")
	w.appendRecords(area+"x", record{Body: make([]byte, largest)})

	s := w.session()
	file := s.Upload([]byte("attached"))
	w.must(wire.TypeStreamAppendBatch, &wire.StreamAppendBatchRequest{
		Route: area + "y", Records: []record{{Body: make([]byte, largest-bounds.AttachmentListBytes)}}, Sync: true,
		Files: domain.ListFiles[wire.StreamFile](nil, 0, store.Files{Attachment: file}), HasFiles: true,
	}, nil)

	take := taking(1)
	take.Selector = "queue://r/a/*"
	var reply wire.QueueTakeReply
	equal(t, s.Call(wire.TypeQueueTake, take, &reply), 0)
	equal(t, header(reply.Deliveries[0].Headers, "fitz-stream"), longest)
	equal(t, header(reply.Deliveries[0].Headers, "fitz-metadata-size"), "2048")
	equal(t, len(reply.Deliveries[0].Headers), bounds.StreamHeadersMax+5)
	for range 2 {
		equal(t, s.Call(wire.TypeQueueTake, take, &reply), 0)
		equal(t, len(reply.Deliveries), 1)
	}
	equal(t, int(w.peek(queue)[1].Size), largest)
}

// S-93, T-11
func TestJobSharesTheFilesOfItsRecord(t *testing.T) {
	w := start(t, storetest.Options{})
	s, body, attachment := w.session(), bytes.Repeat([]byte("b"), 70_000), []byte("attached")
	files := store.Files{Body: s.Upload(body), Attachment: s.Upload(attachment)}
	w.must(wire.TypeStreamAppendBatch, &wire.StreamAppendBatchRequest{
		Route: area + "x", Records: []record{{}}, Sync: true,
		Files: domain.ListFiles[wire.StreamFile](nil, 0, files), HasFiles: true,
	}, nil)
	w.Restart(0)
	w.feed(every, 0)
	equal(t, w.Store.FileStore().Holds(), 0)
	w.must(wire.TypeStreamDelete, &wire.StreamDeleteRequest{Route: area + "x"}, nil)
	w.Advance(5 * time.Minute)
	w.Check()

	var reply wire.QueueTakeReply
	s = w.session()
	equal(t, s.Call(wire.TypeQueueTake, taking(1), &reply), 0)
	equal(t, len(reply.Files), 2)
	for i, want := range [][]byte{body, attachment} {
		got, _ := s.Download(reply.Files[i].ID)
		equal(t, bytes.Equal(got, want), true)
	}
}
