package httpapi_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

const (
	asFiles     = `,"as_files":true`
	uploadValue = "POST attachment.upload?value=true&route=queue://a/b/c"
	unknownFile = `{"id":"0102030405060708090a0b0c0d0e0f10","size":%d}`
	beyondReply = bounds.HTTPBodyBytesMax + 1
)

// filler returns n bytes that begin with a mark, and whose blocks all differ.
func filler(mark string, n int) string {
	var b strings.Builder
	for i := 0; b.Len() < n; i++ {
		fmt.Fprint(&b, mark, i, " ")
	}
	return b.String()[:n]
}

func text(name, content string) string { return `"` + name + `":"` + content + `"` }

// newJob sends a job that leaves a record, and returns the members that name it.
func (c *client) newJob() string {
	return withID(member(c.call("queue.send", jobs+`,"body":"x","keep_finished":"1h"`), "id"))
}

// reserve receives a job, and returns the members that name its reservation.
func (c *client) reserve() string {
	return jobs + "," + text("receipt", member(c.call("queue.receive", jobs), "receipt"))
}

// valueFile uploads a value, and returns the JSON of its file.
func (c *client) valueFile(content string) string {
	return c.send(uploadValue, content, rawType).expect(200)
}

func (c *client) rejected(status int, name, members string, parts ...string) {
	c.Helper()
	c.send("POST "+name, "{"+members+"}").expect(status, parts...)
}

// expectFile checks that a reply names a file with a content.
func (c *client) expectFile(reply, name, content string) {
	c.Helper()
	c.contains(reply, `"`+name+`_file":{`)
	got := c.send("GET "+strings.TrimPrefix(member(reply, "url"), "/v1/"), "").expect(200)
	if got != content || strings.Contains(reply, `"`+name+`":`) {
		c.Fatalf("the file has %d bytes, want %d, in %.300s", len(got), len(content), reply)
	}
}

func TestLargeValuesTravelInline(t *testing.T) {
	for _, size := range []int{bounds.QueueResultBytesMax, bounds.QueueResultBytesMax + 1, 2 * bounds.AttachmentBlockBytes} {
		c := start(t).dial()
		c.call("queue.configure", jobs+`,"keep_history":true`)
		job := withID(member(c.call("queue.send", jobs+`,"body":"x","unique":"k"`), "id"))
		draft, review, result := text("value", filler("d", size)), text("value", filler("r", size)), text("result", filler("z", size))
		reserved := c.reserve()
		c.call("queue.set_step", job+`,"name":"draft",`+draft, draft, `"duplicate":false`)
		c.call("queue.set_step", job+`,"name":"draft",`+review, draft, `"duplicate":true`)
		c.call("queue.signal", job+`,"name":"review",`+review)
		c.call("queue.await_step", reserved+`,"name":"review"`, review)
		c.call("queue.steps", job, draft, review)
		c.call("queue.complete", reserved+","+result)

		c.call("queue.get", job, result, `"result_dropped":false`)
		c.call("queue.wait", job, result)
		c.call("queue.get_unique", jobs+`,"unique":"k","finished":true`, result)
		c.follow("queue.follow?route=queue://a/b/c&id=" + member(job, "id")).next(result)
		if named := strings.Contains(c.call("queue.get", job+asFiles), "result_file"); named != (size > bounds.QueueResultBytesMax) {
			t.Errorf("a result of %d bytes is a file: %v", size, named)
		}
	}
}

func TestLargeValueThatIsNoTextIsBase64(t *testing.T) {
	c := start(t).dial()
	job, value := c.newJob(), text("value_base64", strings.Repeat("////", 10_000))
	c.call("queue.set_step", job+`,"name":"a",`+value, value)
	c.call("queue.steps", job, value)
}

func TestValueBeyondAReplyIsAFileOnlyOnRequest(t *testing.T) {
	c, content := start(t).dial(), filler("v", beyondReply)
	job, file := c.newJob(), c.valueFile(content)
	reserved := c.reserve()
	c.expectFile(c.call("queue.set_step", job+`,"name":"a","value_file":`+file), "value", content)
	c.call("queue.signal", job+`,"name":"b","value_file":`+file)
	for name, members := range map[string]string{
		"queue.steps": job, "queue.await_step": reserved + `,"name":"b"`, "queue.set_step": job + `,"name":"a","value":"late"`,
	} {
		c.rejected(400, name, members, "attachment.unsupported", `"member":"as_files"`, "http_body_bytes_max")
		c.expectFile(c.call(name, members+asFiles), "value", content)
	}

	c.call("queue.complete", reserved+`,"result_file":`+file)
	follow := "queue.follow?route=queue://a/b/c&id=" + member(job, "id")
	for _, name := range []string{"queue.get", "queue.wait"} {
		c.rejected(400, name, job, "attachment.unsupported", `"member":"as_files"`, "http_body_bytes_max")
	}
	c.dial().send("GET "+follow, "").expect(400, "attachment.unsupported", `"member":"as_files"`)
	c.expectFile(c.call("queue.get", job+asFiles, `"result_dropped":false`), "result", content)
	c.expectFile(c.follow(follow+"&as_files=true").next(), "result", content)
	c.dial().send("GET "+follow+"&as_files=1", "").expect(400, `"member":"as_files"`)
}

func TestStoredStepDoesNotFailForItsReply(t *testing.T) {
	c := start(t).dial()
	job, items := c.newJob(), strings.Repeat(`"",`, bounds.HTTPBodyBytesMax/4)
	reply := c.call("queue.set_step", job+`,"name":"a","value_json":[`+items+`0]`, `"duplicate":false`, `"value":"[\"\",`)
	if len(reply) <= bounds.HTTPBodyBytesMax {
		t.Errorf("the reply has only %d bytes", len(reply))
	}

	c = start(t, "--limit", "http_bodies_total_bytes_max=2MiB", "--limit", "http_body_bytes_max=8MiB").dial()
	job = c.newJob()
	c.rejected(503, "queue.set_step", job+`,"name":"a",`+text("value", filler("v", 1_200_000)), "http_bodies_total_bytes_max")
	c.call("queue.steps", job, `"steps":[]`)
}

func TestPageEndsInFrontOfAValueThatDoesNotFit(t *testing.T) {
	c := start(t).dial()
	parent := c.newJob()
	reserved := c.reserve()
	// The last one fits only a page without the small item after it.
	sizes := []int{400_000, 400_000, 400_000, bounds.HTTPBodyBytesMax - 2000, 5000}
	c.call("queue.send_many", jobs+`,"parent":{`+parent+`,"step":"all"},"entries":[`+strings.Repeat(`{"body":""},`, 4)+`{"body":""}]`)
	var steps, results []string
	for i, size := range sizes {
		content := filler(fmt.Sprint("v", i), size)
		steps, results = append(steps, text("value", content)), append(results, text("result", content))
		c.call("queue.set_step", parent+fmt.Sprintf(`,"name":"s%d",`, i)+steps[i])
		c.call("queue.complete", c.reserve()+","+results[i])
	}
	page := func(name, members string, parts ...string) {
		t.Helper()
		if reply := c.call(name, parent+members, parts...); len(reply) > bounds.HTTPBodyBytesMax || strings.Contains(reply, "_file") {
			t.Errorf("%s%s has %d bytes, or names a file", name, members, len(reply))
		}
	}
	page("queue.steps", "", `"next":"s1"`, steps[0], steps[1])
	page("queue.steps", `,"after":"s1"`, `"next":"s2"`, steps[2])
	page("queue.steps", `,"after":"s2"`, `"next":"s3"`, steps[3])
	page("queue.steps", `,"after":"s3"`, steps[4])
	page("queue.step_jobs", `,"name":"all"`, `"next":2`, results[0], results[1])
	page("queue.step_jobs", `,"name":"all","start":2`, `"next":3`, results[2])
	page("queue.step_jobs", `,"name":"all","start":3`, `"next":4`, results[3])
	if reply := c.call("queue.step_jobs", parent+`,"name":"all"`+asFiles, results[4]); strings.Count(reply, "result_file") != 4 {
		t.Errorf("got %.600s", reply)
	}
	c.call("queue.complete", reserved)
}

func TestSmallFileOfAValueIsSentInline(t *testing.T) {
	c := start(t).dial()
	for _, content := range []string{"", "x", filler("v", bounds.QueueResultBytesMax)} {
		job, file := c.newJob(), c.valueFile(content)
		c.call("queue.set_step", job+`,"name":"a","value_file":`+file+asFiles, text("value", content))
		c.call("queue.complete", c.reserve()+`,"result_file":`+file)
		c.call("queue.get", job+asFiles, text("result", content), `"result_dropped":false`)
	}
}

func TestWrongFileOfAValueFailsOnlyItsRequest(t *testing.T) {
	c := start(t).dial()
	job, id := c.newJob(), member(c.valueFile(filler("v", 20_000)), "id")
	reserved := c.reserve()
	sized := func(size int) string { return fmt.Sprintf(`{"id":"%s","size":%d}`, id, size) }
	for file, status := range map[string]int{
		fmt.Sprintf(unknownFile, 10): 404, fmt.Sprintf(unknownFile, 20_000): 404,
		sized(0): 400, sized(10): 400, sized(19_999): 400, sized(20_001): 400, sized(bounds.QueueValueBytesMax + 1): 400,
	} {
		c.rejected(status, "queue.set_step", job+`,"name":"a","value_file":`+file)
		c.rejected(status, "queue.signal", job+`,"name":"a","value_file":`+file)
		c.rejected(status, "queue.complete", reserved+`,"result_file":`+file, `"member":"result_file`)
		c.rejected(status, "commit.apply", `"parts":[{"complete":{`+reserved+`,"result_file":`+file+`}}]`, `"member":"parts[0]`)
	}
	c.rejected(400, "queue.complete", reserved+`,"result":"x","result_file":`+sized(20_000), "cannot be combined")
	c.call("queue.steps", job, `"steps":[]`)
	c.call("queue.get", job, `"last_error":""`)
	c.call("queue.extend", reserved)
}

func TestValueHasAtMostItsLimit(t *testing.T) {
	r := start(t, "--limit", "http_body_bytes_max=17MiB")
	c := r.dial()
	value := text("value", strings.Repeat("x", bounds.QueueValueBytesMax+1))
	c.rejected(400, "queue.signal", c.newJob()+`,"name":"a",`+value, `"member":"value"`, "queue_value_bytes_max")
	length := fmt.Sprint("Content-Length: ", bounds.QueueValueBytesMax+1)
	r.dial().send(uploadValue, "", rawType, length).expect(413, "queue_value_bytes_max")
}

func TestCommitCompletesWithLargeResults(t *testing.T) {
	c, inline, named := start(t).dial(), filler("a", 100_000), filler("b", 20_000)
	first, second, body := c.newJob(), c.newJob(), text("value", filler("k", 100_000))
	c.call("commit.apply", `"parts":[{"complete":{`+c.reserve()+","+text("result", inline)+`}},`+
		`{"put":{"route":"kv://a/b/c","key":"k",`+body+`}},{"complete":{`+c.reserve()+`,"result_file":`+c.valueFile(named)+`}}]`)
	c.call("queue.get", first, text("result", inline))
	c.call("queue.get", second, text("result", named))
	c.call("kv.get", `"route":"kv://a/b/c","key":"k","inline":true`, body)
}

//
func TestWorkerStoresLargeValuesWithOnlyConsume(t *testing.T) {
	r, content := start(t, "--auth=token"), filler("v", 20_000)
	worker, sender := r.bearer("dev", "queue://**#consume"), r.bearer("dev", "queue://**#send", "queue://**#await")
	call := func(token, name, members string, parts ...string) string {
		t.Helper()
		return r.dial().send("POST "+name, "{"+members+"}", token).expect(200, parts...)
	}
	r.dial().send("POST attachment.upload?route=queue://a/b/c", content, rawType, worker).expect(403)
	r.dial().send(uploadValue, content, rawType, sender).expect(403)
	file := r.dial().send(uploadValue, content, rawType, worker).expect(200)

	for _, result := range []string{text("result", content), `"result_file":` + file} {
		job := withID(member(call(sender, "queue.send", jobs+`,"body":"x","keep_finished":"1h"`), "id"))
		reserved := jobs + "," + text("receipt", member(call(worker, "queue.receive", jobs), "receipt"))
		call(worker, "queue.set_step", job+`,"name":"a",`+text("value", content))
		call(worker, "queue.signal", job+`,"name":"b","value_file":`+file)
		call(worker, "queue.await_step", reserved+`,"name":"b"`, text("value", content))
		call(worker, "queue.complete", reserved+","+result)
		call(sender, "queue.wait", job, text("result", content))
	}
}

//
func TestResultWithoutRoomLeavesItsJobReserved(t *testing.T) {
	small := start(t, "--limit", "attachments_per_family_max=1")
	c, large := small.dial(), filler("v", 500_000)
	job := c.newJob()
	reserved := c.reserve()
	c.valueFile(filler("o", 2<<20))
	c.rejected(503, "queue.set_step", job+`,"name":"a",`+text("value", large), "attachment.busy")
	c.rejected(503, "commit.apply", `"parts":[{"complete":{`+reserved+","+text("result", large)+`}}]`, "attachment.busy")
	c.rejected(503, "queue.complete", reserved+","+text("result", large), "attachment.busy")
	c.call("queue.complete", reserved+","+text("result", "small"))
	c.call("queue.get", job, text("result", "small"))

	job = c.newJob()
	c.call("queue.complete", c.reserve()+`,"result_dropped":true`)
	c.rejected(410, "queue.get", job, "queue.result_dropped")
}
