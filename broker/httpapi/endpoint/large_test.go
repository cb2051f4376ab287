package endpoint_test

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

const (
	onQueue, onKey     = `"route":"queue://a/b/c"`, `"route":"kv://a/b/c","key":"k"`
	onStream, ofStream = `"route":"stream://a/b/c"`, `"selector":"stream://a/b/c"`
	inline             = `,"inline":true`
)

// text returns a JSON string of n bytes, whose blocks all differ.
func text(n int) string {
	var b strings.Builder
	for i := 0; b.Len() < n; i++ {
		fmt.Fprint(&b, i, " ")
	}
	return `"` + b.String()[:n] + `"`
}

func TestLargeBodiesTravelInline(t *testing.T) {
	c := start(t)
	large := text(2 * bounds.AttachmentBlockBytes)
	body, value := `"body":`+large, `"value":`+large

	id := pick(c.ok("queue.send", onQueue+","+body), "id")
	c.ok("queue.read_body", onQueue+id, `"body_file"`)
	c.ok("queue.read_body", onQueue+id+inline, body)
	c.ok("queue.send_many", onQueue+`,"entries":[{"body":"small"},{`+body+`}]`)
	c.ok("queue.receive", onQueue+`,"count":3`+inline, body, `"body":"small"`, body)

	c.ok("kv.insert", onKey+","+value)
	c.ok("kv.get", onKey, `"value_file"`)
	c.ok("kv.get", onKey+inline, value)
	binary := `"value_base64":"` + base64.StdEncoding.EncodeToString([]byte("\xff"+large)) + `"`
	c.ok("kv.set", onKey+","+binary)
	c.ok("kv.scan", `"route":"kv://a/b/c"`+inline, binary)

	medium := `"body":` + text(40_000) // two of them exceed one request
	c.ok("stream.append", onStream+`,"records":[{`+medium+`},{`+medium+`},{`+body+`}]`)
	c.ok("stream.read", ofStream+inline, medium, medium, body)

	c.ok("commit.apply", fmt.Sprintf(`"parts":[{"put":{%s,%s}},{"append":{%s,%s}},{"send":{%s,%[4]s}}]`, onKey, value, onStream, body, onQueue))
	c.ok("kv.get", onKey+inline, value)
	c.ok("stream.last", onStream+inline, body)
	c.ok("queue.receive", onQueue+inline, body)
}

// A body that fits must stay inline, because its readers may not know the member inline.
func TestOnlyABodyThatDoesNotFitBecomesAFile(t *testing.T) {
	c := start(t)
	const headers = `"headers":{"a":"b"},"metadata":"m"`
	recordRoom := bounds.StreamRecordBytesMax - len("stream://a/b/c") - len("m") - (4 + 1 + 4 + 1)
	attachment := `,"attachment":` + c.upload("queue://a/b/c", "x")
	for extra, suffix := range []string{`":`, `_file":`} {
		jobRoom := bounds.QueueBodyMax - len("queue://a/b/c") + extra
		c.ok("queue.send", onQueue+`,"body":`+text(jobRoom))
		c.ok("queue.receive", onQueue, `"body`+suffix)
		c.ok("queue.send", onQueue+attachment+`,"body":`+text(jobRoom-bounds.AttachmentListBytes))
		c.ok("queue.receive", onQueue, `"body`+suffix, `"attachment"`)
		c.ok("stream.append", onStream+`,"records":[{`+headers+`,"body":`+text(recordRoom+extra)+`}]`)
		c.ok("stream.last", onStream, `"body`+suffix)
	}
	for size := 65_440; size < 65_540; size += 3 { // the request's own fields reach their limit near the value's
		c.ok("kv.set", onKey+`,"ttl":"1h","value":`+text(size))
		c.ok("kv.get", onKey+inline, text(size))
	}
	entry := `{"body":` + text(40_000) + "}"
	c.ok("queue.send_many", onQueue+`,"entries":[`+entry+","+entry+"]")
	for range 2 {
		c.ok("queue.receive", onQueue, `"body":`)
	}
}

func TestInlineBodiesShareOneLimit(t *testing.T) {
	c := start(t)
	for _, size := range []int{600_000, 600_000, 300_000} {
		c.ok("queue.send", onQueue+`,"body":`+text(size))
	}
	reply := c.ok("queue.receive", onQueue+`,"count":3`+inline, `"body":`, `"body_file":`, `"body":`)
	if len(reply) > bounds.HTTPBodyBytesMax {
		t.Errorf("the reply has %d bytes", len(reply))
	}

	markup := `"body":"` + strings.Repeat("<&>", (bounds.HTTPBodyBytesMax-1000)/3) + `"`
	c.ok("queue.send", onQueue+","+markup)
	c.ok("queue.receive", onQueue+inline, markup)
	for _, data := range []string{strings.Repeat("\x00", 200_000), strings.Repeat("\xff", 900_000)} { // too large only as JSON
		c.ok("queue.send", onQueue+`,"body_file":`+c.upload("queue://a/b/c", data))
		c.ok("queue.receive", onQueue+inline, `"body_file"`)
	}
	c.ok("queue.send", onQueue+`,"body_file":`+c.upload("queue://a/b/c", strings.Repeat("x", bounds.HTTPBodyBytesMax+1)))
	c.ok("queue.receive", onQueue+inline, `"body_file"`)
}

func TestJobWithoutRoomForItsBodyIsReleased(t *testing.T) {
	c := start(t, "--limit", "http_bodies_total_bytes_max=2MiB", "--limit", "http_body_bytes_max=8MiB")
	c.ok("queue.send", onQueue+`,"body_file":`+c.upload("queue://a/b/c", strings.Repeat("x", 3<<20)))
	c.expect(503, "queue.receive", onQueue+inline, "http_bodies_total_bytes_max")
	c.ok("queue.receive", onQueue, `"attempt":1`)
}
