package e2e_test

import (
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/settings"
)

func sendAsAdmin(t *testing.T, b *broker.Broker, query, job string) *http.Response {
	t.Helper()
	target := "http://" + adminAddress(b) + settings.AdminPathQueueSend + query
	request, _ := http.NewRequest(http.MethodPost, target, strings.NewReader(job))
	request.Header.Set("Authorization", "Bearer "+markAdmin)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	return response
}

// expectSend sends a job, and looks for a string in the status and body of the answer.
func expectSend(t *testing.T, b *broker.Broker, query, job, want string) {
	t.Helper()
	response := sendAsAdmin(t, b, query, job)
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	if got := fmt.Sprintf("%d %s", response.StatusCode, body); err != nil || !strings.Contains(got, want) {
		t.Errorf("%.80s: %s, %v; want %s", job, got, err, want)
	}
}

// checkSend sends a job, an invalid one, and one to the full queue.
func (d *described) checkSend() {
	b, _ := startMarked(d.t, "--limit", "queue_depth_max=1")
	for _, job := range []string{"{}", "", "{}"} {
		d.check(settings.AdminPathQueueSend, sendAsAdmin(d.t, b, ofJobQueue, job), false)
	}
}

func TestAdminSendIsDeliveredAndAuditedWithoutItsContent(t *testing.T) {
	b, log := startMarked(t, "--audit")
	const job = `{"body": "aGk=", "headers": [{"name": "to", "value": "private"}], "group": "private", "unique": "private"}`
	expectSend(t, b, ofJobQueue, job, `200 {"count":1,"bytes":2,"id":"1"}`)
	expectSend(t, b, ofJobQueue, job, `200 {"count":0,"bytes":0,"id":"1"}`)
	got, err := connectSDK(t, b).Queue().Receive(t.Context(), jobQueue, nil)
	if err != nil || len(got) != 1 || string(got[0].Body) != "hi" || got[0].Headers["to"] != "private" {
		t.Fatal(got, err)
	}
	text := log.String()
	if strings.Contains(text, "private") || strings.Contains(text, "aGk") || strings.Count(text, settings.AdminPathQueueSend) != 4 {
		t.Errorf("want an audit line and a log line for each send, and no content:\n%s", text)
	}
}

func TestAdminSendRejectsInvalidJobs(t *testing.T) {
	b, _ := startMarked(t)
	long := strings.Repeat("x", bounds.QueueBodyMax)
	for job, want := range map[string]string{
		``:                                  "one JSON object",
		`null`:                              "one JSON object",
		`{} {}`:                             "one JSON object",
		`{"dry_run": true}`:                 "dry_run",
		`{"body": "hi!"}`:                   "base64",
		`{"delay_ms": -1}`:                  "queue_delay_secs_max",
		`{"delay_ms": 9223372036854775807}`: "queue_delay_secs_max",
		`{"priority": 101}`:                 "from -100 to 100",
		`{"priority": -101}`:                "from -100 to 100",
		`{"group": "` + long + `"}`:         "queue_group_bytes_max",
		`{"unique": "` + long + `"}`:        "queue_unique_bytes_max",
		`{"headers": [{"value": "x"}]}`:     "a header name is empty",

		`{"headers": [{"name": "a", "value": "` + long + `"}]}`:               "queue_headers_bytes_max",
		`{"body": "` + base64.StdEncoding.EncodeToString([]byte(long)) + `"}`: "queue_body_max",
	} {
		expectSend(t, b, ofJobQueue, job, want)
	}
	expectSend(t, b, "?family=3&route="+jobQueue, "{}", "400")
	if s := b.Status().Queue; s.Queues != 0 {
		t.Errorf("%+v", s)
	}
}

func TestAdminSendKeepsToTheLimitsOfClients(t *testing.T) {
	b, _ := startMarked(t, "--limit", "queue_depth_max=2", "--storage-quota", "2=1")
	for _, want := range []string{"200", "200", "queue_depth_max"} {
		expectSend(t, b, ofJobQueue, "{}", want)
	}
	for _, want := range []string{"200", "storage_quota"} {
		expectSend(t, b, "?family=2&route="+jobQueue, "{}", want)
	}
}
