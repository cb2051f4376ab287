package httpapi_test

import (
	"fmt"
	"math/rand/v2"
	"net"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

const (
	uploadPath = "attachment.upload?route=queue://a/b/c"
	rawType    = "Content-Type: application/octet-stream"
)

func TestFilesArriveWhole(t *testing.T) {
	c := start(t).dial()
	const block = bounds.AttachmentBlockBytes
	for _, size := range []int{1, block - 1, block, block + 1, bounds.HTTPBodyBytesMax + 1} {
		content := make([]byte, size)
		_, _ = rand.NewChaCha8([32]byte{}).Read(content) // never fails
		file := c.send("POST "+uploadPath, string(content), rawType).expect(200, fmt.Sprintf(`"size":"%d"`, size))
		c.call("queue.send", jobs+`,"body_file":`+file)
		named, bare := member(c.call("queue.receive", jobs), "url"), "attachment.download?id="+member(file, "id")
		for _, path := range []string{strings.TrimPrefix(named, "/v1/"), bare} {
			if got := c.send("GET "+path, "").expect(200); got != string(content) {
				t.Errorf("%s: %d other bytes in place of %d", path, len(got), size)
			}
		}
		for _, wrong := range []int{size - 1, size + 1, 100 * block} {
			c.send(fmt.Sprint("GET ", bare, "&size=", wrong), "").expect(400, "size")
		}
	}
	c.send("GET attachment.download?id="+strings.Repeat("1", 32), "").expect(404)
}

func TestCutUploadLeavesNoFile(t *testing.T) {
	r := start(t)
	c := r.dial().send("POST "+uploadPath, strings.Repeat("x", 100_000), rawType, "Content-Length: 100001")
	r.must(c.conn.(*net.TCPConn).CloseWrite())
	c.expect(400, "cut off")
	r.awaitNoSession()
	r.contains(r.admin("/metrics"), "fitz_attachment_files 0")
}
