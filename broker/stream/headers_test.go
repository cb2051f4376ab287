package stream_test

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// typed returns a session that reads types, headers and large bodies.
func (w *world) typed() client {
	c := w.connect()
	c.Wanted = wire.CapStreamControl | wire.CapTransfer
	return c
}

// headersOf returns the headers of texts such as "name=value".
func headersOf(pairs ...string) (headers []wire.StreamHeader) {
	for _, pair := range pairs {
		name, value, _ := strings.Cut(pair, "=")
		headers = append(headers, wire.StreamHeader{Key: name, Value: value})
	}
	return headers
}

func headed(discriminator, body string, pairs ...string) wire.StreamNewRecord {
	return wire.StreamNewRecord{
		Body: []byte(body), Discriminator: discriminator, Headers: headersOf(pairs...), HasHeaders: len(pairs) > 0,
	}
}

func (c client) store(path string, records ...wire.StreamNewRecord) wire.Code {
	c.t.Helper()
	return c.Call(wire.TypeStreamAppendBatch, &wire.StreamAppendBatchRequest{Route: scheme + path, Records: records, Sync: true}, nil)
}

// everyWay are the three requests that store a record in log.
var everyWay = map[string]func(client, wire.StreamNewRecord) wire.Code{
	"batch": func(c client, r wire.StreamNewRecord) wire.Code { return c.store(log, r) },
	"session": func(c client, r wire.StreamNewRecord) wire.Code {
		a := c.begin(log)
		code := a.try(wire.StreamAppendRequest{
			Body: r.Body, Metadata: r.Metadata, HasMetadata: true, Discriminator: r.Discriminator, HasDiscriminator: true,
			Headers: r.Headers, HasHeaders: r.HasHeaders,
		})
		c.must(a.commit(true))
		return code
	},
	"commit": func(c client, r wire.StreamNewRecord) wire.Code {
		part := wire.CommitPartAppend{
			Route: scheme + log, Body: r.Body, Metadata: r.Metadata, Discriminator: r.Discriminator, HasHeaders: r.HasHeaders,
		}
		for _, h := range r.Headers {
			part.Headers = append(part.Headers, wire.CommitHeader(h))
		}
		var reply wire.CommitApplyReply
		c.must(c.Call(wire.TypeCommitApply, &wire.CommitApplyRequest{Parts: []wire.CommitPart{
			{Kind: wire.CommitPartKindAppend, Append: part}}}, &reply))
		return reply.Verdict.Rejected.Code
	},
}

// described has the type, headers and body of each record.
func (p *fetched) described() string {
	var texts []string
	for _, r := range p.Records {
		texts = append(texts, fmt.Sprintf("%s%v%s", r.Discriminator, r.Headers, r.Body))
	}
	return strings.Join(texts, " ")
}

// raw is a reply as it was sent.
type raw []byte

func (r *raw) DecodeValue(value []byte) error {
	*r = slices.Clone(value)
	return nil
}

// S-80, S-81
func TestReadersGetTypesAndHeaders(t *testing.T) {
	for name, add := range everyWay {
		w := newWorld(t, nil)
		for _, r := range []wire.StreamNewRecord{
			headed("", "a"), headed("t", "b"), headed("", "c", "k=v"), headed("", "d"), headed("ü", "e", "x=", "k=wö"),
		} {
			w.must(add(w.client, r))
		}
		w.crash()
		w.Check()
		c := w.typed()
		for _, selector := range []string{log, "r/a/*", "r/**", "**"} {
			equal(t, name+" "+selector, c.fetch(after(selector, 0)).described(), "[]a t[]b [{k v}]c []d ü[{x } {k wö}]e")
		}
		equal(t, "filtered", c.fetch(after(log, 0).only("ü")).described(), "ü[{x } {k wö}]e")
		last := c.last(log)
		equal(t, "last", fmt.Sprintf("%s%v%s", last.Discriminator, last.Headers, last.Entry.Body), "ü[{x } {k wö}]e")
	}
}

// S-80: also the pages end at the same records.
func TestOlderReadersGetTheSameBytes(t *testing.T) {
	plain, rich := newWorld(t, nil), newWorld(t, nil)
	for i := range 100 {
		body := fmt.Sprint(i, strings.Repeat("b", 1000))
		plain.must(plain.store(log, headed("", body)))
		rich.must(rich.store(log, headed("type", body, "k="+strings.Repeat("v", 2000))))
	}
	fetch, read := after("**", 0), from(log, 0)
	for typ, request := range map[wire.MessageType]domain.Message{
		wire.TypeStreamFetch: &fetch.StreamFetchRequest, wire.TypeStreamRead: &read.StreamReadRequest,
		wire.TypeStreamLast: &wire.StreamLastRequest{Route: scheme + log},
	} {
		var want, got raw
		reader := rich.client
		if typ == wire.TypeStreamRead {
			reader = rich.typed()
		}
		plain.must(plain.Call(typ, request, &want))
		rich.must(reader.Call(typ, request, &got))
		if typ == wire.TypeStreamFetch {
			copy(got[1:9], want[1:9]) // the identity of the data
		}
		equal(t, fmt.Sprint(typ, " is the same"), len(got) > 1000 && bytes.Equal(got, want), true)
	}
}

// S-81
func TestHeadersAreCheckedAndCounted(t *testing.T) {
	const encoded = 4 + 1 + 4 + 5 // of k=value
	largest := strings.Repeat("b", bounds.StreamRecordBytesMax-len(scheme+log)-encoded)
	for name, add := range everyWay {
		w := newWorld(t, nil)
		equal(t, name+": empty name", add(w.client, headed("", "", "=v")), wire.CodeStreamInvalidSelector)
		equal(t, name+": repeated name", add(w.client, headed("", "", "a=1", "b=2", "a=3")), wire.CodeStreamInvalidSelector)
		equal(t, name+": too large", add(w.client, headed("", largest+"b", "k=value")), wire.CodeStreamRecordTooLarge)
		equal(t, name+": streams", len(w.list(1)), 0)
		w.must(add(w.client, headed("", largest, "k=value")))
		equal(t, name+": size", w.list(1)[log].Bytes, uint64(len(largest)+encoded))
		equal(t, name+": whole", w.typed().fetch(after("**", 0)).described() == "[{k value}]"+largest, true)
	}
}

// S-34, S-81
func TestHeadersCountForRetentionAndAreListed(t *testing.T) {
	w := newWorld(t, nil, "**=bytes=250")
	for i := range 4 {
		w.must(w.store(log, headed("", "b", fmt.Sprintf("k=%090d", i)))) // 100 bytes
	}
	w.Advance(time.Second)
	w.Check()
	equal(t, "first", w.first(log), 2)
	r, _ := w.selector(log).Point()
	var headers []adminapi.MessageHeader
	equal(t, "listing", w.Stream().Records(context.Background(), 1, r, everything, 10, func(item adminapi.StreamRecord) bool {
		headers = append(headers, item.Headers...)
		return true
	}), nil)
	equal(t, "headers", fmt.Sprint(headers), fmt.Sprintf("[{k %090d} {k %090d}]", 3, 2))
}

// ST-13, ST-16
func TestMalformedHeadersAreCorruption(t *testing.T) {
	key := store.StreamRecords.At(1, log, 1)
	for name, change := range map[string]func([]byte) []byte{
		"not UTF-8":     func(v []byte) []byte { return bytes.Replace(v, []byte("value"), []byte("valu\xff"), 1) },
		"wrong length":  func(v []byte) []byte { return bytes.Replace(v, []byte("\x05value"), []byte("\x06value"), 1) },
		"cut in a size": func(v []byte) []byte { return v[:bytes.Index(v, []byte("name"))-5] },
	} {
		w := newWorld(t, nil)
		w.must(w.store(log, headed("", "a", "k=v"), headed("", "b", "name=value"), headed("", "c", "k=w")))
		value, _, _ := w.Store.Get(key)
		w.Store.Submit(store.Change{Batch: store.Batch{{Verb: store.Set, Key: key, Value: change(value)}}})
		equal(t, "flush", w.Store.Flush(), nil)
		equal(t, name, w.typed().tryFetch(after(log, 1)), wire.CodeStorageCorrupt)
		_, err := w.Stream().Check()
		equal(t, name+": check", store.IsCorruption(err), true)
		equal(t, name+": reported", strings.Contains(fmt.Sprint(w.Repair(nil)), "offset 1 is malformed"), true)
		w.Check()
		equal(t, name+": salvaged", w.typed().fetch(after(log, 0)).described(), "[{k v}]a [{k w}]c")
	}
}

// body returns the body of the only record in a reply, and whether it was a large one.
func (c client) body(inline []byte, files []wire.StreamFile) (body []byte, large bool) {
	c.t.Helper()
	if len(files) == 0 || !files[0].IsBody {
		return inline, false
	}
	body, code := c.Download(files[0].ID)
	c.must(code)
	equal(c.t, "inline bytes and size", [2]int{len(inline), len(body)}, [2]int{0, int(files[0].Size)})
	return body, true
}

// crowdingType is the length of a type that fits an APPEND beside the largest body of log, but no reply.
const crowdingType = 105

// longLog has a route that leaves room in an APPEND for the largest type beside the largest body.
var longLog = "r/a/" + strings.Repeat("x", 600)

// S-83: every size at which a type starts to crowd out the body, in the largest layouts.
func TestLargestRecordsKeepTheirTypes(t *testing.T) {
	w := open(t, storetest.Options{Memory: true})
	c := w.typed()
	attachment := c.Upload([]byte("attached"))
	var offset uint64
	ways := map[[2]bool]bool{} // whether FETCH and LAST sent a large body
	for _, variant := range []string{"plain", "headers", "attachment"} {
		for size := 1; size <= crowdingType+1; size++ {
			path, size := log, size
			if size > crowdingType {
				path, size = longLog, bounds.StreamDiscriminatorBytesMax
			}
			r, room := headed(strings.Repeat("t", size), ""), bounds.StreamRecordBytesMax-len(scheme+path)
			add := wire.StreamAppendRequest{Discriminator: r.Discriminator, HasDiscriminator: true}
			if variant != "plain" {
				add.Headers, add.HasHeaders = headersOf("k=v"), true
				room -= domain.HeaderBytes(add.Headers)
			}
			if variant == "attachment" {
				add.Files, add.HasFiles = []wire.StreamFile{{ID: attachment.ID, Size: attachment.Size}}, true
				room -= bounds.AttachmentListBytes
			}
			add.Body = bytes.Repeat([]byte{byte(size), 1, 2}, room)[:room]
			a := c.begin(path)
			c.must(a.try(add))
			c.must(a.commit(true))

			page, last := c.fetch(after("**", offset)), c.last(path)
			equal(t, "replies fit", max(len(domain.Encode(&page.StreamFetchReply)), len(domain.Encode(&last))) <= bounds.ReplyValueMax, true)
			got, want := page.Records[0], fmt.Sprint(add.Discriminator, add.Headers)
			equal(t, "fetched", fmt.Sprint(got.Discriminator, got.Headers), want)
			equal(t, "last", fmt.Sprint(last.Discriminator, last.Headers), want)
			body, large := c.body(got.Body, page.Files)
			lastBody, lastLarge := c.body(last.Entry.Body, last.Files)
			equal(t, "bodies are whole", bytes.Equal(body, add.Body) && bytes.Equal(lastBody, add.Body), true)
			equal(t, "attachment", slices.ContainsFunc(page.Files, func(f wire.StreamFile) bool { return f.ID == attachment.ID }), add.HasFiles)
			ways[[2]bool{large, lastLarge}] = true
			offset++
		}
	}
	equal(t, "ways", fmt.Sprint(ways), "map[[false false]:true [true false]:true [true true]:true]")
}

// S-83
func TestTypeThatFitsNoReplyIsMarked(t *testing.T) {
	w := newWorld(t, nil)
	long := strings.Repeat("t", crowdingType)
	room := bounds.StreamRecordBytesMax - len(scheme+log) - domain.HeaderBytes(headersOf("k=v"))
	inMetadata, inBody := headed(long, "b", "k=v"), headed(long, strings.Repeat("b", room), "k=v")
	inMetadata.Metadata = make([]byte, room-1)
	withoutTransfer := w.connect()
	withoutTransfer.Wanted = wire.CapStreamControl
	for offset, x := range []struct {
		record wire.StreamNewRecord
		reader client
	}{{inMetadata, w.typed()}, {inBody, withoutTransfer}} {
		a := w.begin(log)
		w.must(a.try(wire.StreamAppendRequest{
			Body: x.record.Body, Metadata: x.record.Metadata, HasMetadata: true, Discriminator: long, HasDiscriminator: true,
			Headers: x.record.Headers, HasHeaders: true,
		}))
		w.must(a.commit(true))
		page := x.reader.fetch(after("**", uint64(offset)).only(long))
		equal(t, "reply fits", len(domain.Encode(&page.StreamFetchReply)) <= bounds.ReplyValueMax, true)
		equal(t, "fetched", page.described() == "(too long)[{k v}]"+string(x.record.Body), true)
		equal(t, "metadata", len(page.Records[0].Metadata), len(x.record.Metadata))
		equal(t, "last", x.reader.last(log).Discriminator, "(too long)")
	}
}

// S-83
func TestLentBodiesAreLimitedAndMakeRoom(t *testing.T) {
	w := newWorld(t, func(l *bounds.Limits) { l.AttachmentLoanBytesMax = 140_000 })
	c := w.typed()
	a := c.begin(longLog).add("small", strings.Repeat("t", 200)+":"+strings.Repeat("b", bounds.StreamRecordBytesMax-len(scheme+longLog)), "small")
	c.must(a.commit(true))
	equal(t, "the page before it", c.fetch(after(longLog, 0)).String(), "small @1/3")
	lend := func() [16]byte { return c.fetch(after(longLog, 1)).Files[0].ID }
	download := func(id [16]byte) wire.Code {
		_, code := c.Download(id)
		return code
	}
	first, second := lend(), lend()
	equal(t, "a third", c.tryFetch(after(longLog, 1)), wire.CodeStreamBusy)
	c.must(download(second))
	c.must(download(second))
	lend()
	equal(t, "the one that was read", download(second), wire.CodeAttachmentNotFound)

	stranger := w.typed()
	stranger.FamilyNumber = 2
	_, code := stranger.Download(first)
	equal(t, "in another family", code, wire.CodeAttachmentNotFound)

	w.Advance(domain.Ms(w.Limits.AttachmentIdleMs))
	equal(t, "idle", download(first), wire.CodeAttachmentNotFound)
	lend()
	c.must(download(lend()))
}

// S-21, S-80
func TestTypedPagesFitTheirReplies(t *testing.T) {
	w := open(t, storetest.Options{Memory: true})
	const records = 1500
	for i := range records {
		r := headed(strings.Repeat("t", i%70), "", fmt.Sprint("n=", i, strings.Repeat("v", i%500*i%3*100)))
		r.HasHeaders = i%4 > 0
		w.must(w.store(log, r))
	}
	c := w.typed()
	for next := uint64(0); next < records; {
		page := c.fetch(after("**", next))
		equal(t, "reply fits", len(domain.Encode(&page.StreamFetchReply)) <= bounds.ReplyValueMax, true)
		for _, r := range page.Records {
			equal(t, "type", len(r.Discriminator), int(next%70))
			equal(t, "header", len(r.Headers) == 1 && strings.TrimRight(r.Headers[0].Value, "v") == fmt.Sprint(next), next%4 > 0)
			next++
		}
		equal(t, "next", page.Next, next)
	}
}
