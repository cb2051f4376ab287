package e2e_test

import (
	"cmp"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const ofJobQueue = "?family=1&route=" + jobQueue

// configureAsAdmin changes the policy of jobQueue, and expects a status and a part of the answer.
func configureAsAdmin(t *testing.T, b *broker.Broker, change string, status int, part string) {
	t.Helper()
	changeAsAdmin(t, b, settings.AdminPathQueueConfigure, change, status, part)
}

// changeAsAdmin is configureAsAdmin for any path.
func changeAsAdmin(t *testing.T, b *broker.Broker, path, change string, status int, part string) {
	t.Helper()
	request, _ := http.NewRequest(http.MethodPost, "http://"+adminAddress(b)+path+ofJobQueue+change, nil)
	request.Header.Set("Authorization", "Bearer "+markAdmin)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if body, err := io.ReadAll(response.Body); err != nil || response.StatusCode != status || !strings.Contains(string(body), part) {
		t.Errorf("%s: %d %s, %v", change, response.StatusCode, body, err)
	}
}

func TestAdminChangesOnlyTheGivenSettings(t *testing.T) {
	b, log := startMarked(t)
	expect := func(want adminapi.QueuePolicy) {
		t.Helper()
		if got := adminGet[adminapi.Queues](t, b, settings.AdminPathQueues+"?family=1&selector=queue://**").Queues[0].Policy; got != want {
			t.Errorf("%+v, want %+v", got, want)
		}
	}
	configureAsAdmin(t, b, "&paused=true&concurrency=1&rate=2&rate_period_ms=3&burst=4&group_concurrency=5&max_attempts=6"+
		"&first_backoff_ms=7&longest_backoff_ms=8&keep_finished_ms=9&keep_dead_ms=31536000000", http.StatusOK, `"count":1`)
	want := adminapi.QueuePolicy{
		Paused: true, Concurrency: 1, Rate: 2, RatePeriodMs: 3, Burst: 4, GroupConcurrency: 5, MaxAttempts: 6,
		FirstBackoffMs: 7, LongestBackoffMs: 8, KeepFinishedMs: 9, KeepDeadMs: 31536000000,
	}
	for wrong, message := range map[string]string{
		"":                                   "at least one setting",
		"&paused=false&rate=1000001":         "rate must be a number from 0 to 1000000",
		"&concurrency=4294967296":            "concurrency must be a number from 0 to 4294967295",
		"&paused=":                           "paused must be true or false",
		"&pause=true":                        "query.invalid",
		"&paused=false&longest_backoff_ms=1": "policy.invalid",
	} {
		configureAsAdmin(t, b, wrong, http.StatusBadRequest, message)
	}
	expect(want)
	configureAsAdmin(t, b, "&paused=false&rate=0", http.StatusOK, "")
	want.Paused, want.Rate, want.RatePeriodMs, want.Burst = false, 0, 0, 0
	expect(want)
	if !strings.Contains(log.String(), `"path":"/v1/queues/configure"`) {
		t.Errorf("the change is not logged:\n%s", log)
	}
}

func TestAdminShowsHeldGroupsAndRecords(t *testing.T) {
	b, _ := startMarked(t)
	client := connectSDK(t, b)
	configureAsAdmin(t, b, "&keep_finished_ms=3600000", http.StatusOK, "")
	var entries []fitz.QueueEntry
	for _, group := range []string{"", "", "", "a", "a", "a", "b", "b", "c"} {
		entries = append(entries, fitz.QueueEntry{Group: group})
	}
	if _, err := client.Queue().SendMany(t.Context(), jobQueue, entries, nil); err != nil {
		t.Fatal(err)
	}
	expectTexts(t, "blocked", allPages(t, b, settings.AdminPathQueueMessages+ofJobQueue+"&state=blocked", "messages", "after", "id"), "5", "6", "8")
	all := adminGet[adminapi.HeldGroups](t, b, settings.AdminPathQueueGroups+ofJobQueue+"&limit=2")
	first := adminGet[adminapi.HeldGroups](t, b, settings.AdminPathQueueGroups+ofJobQueue+"&limit=1")
	if len(all.Groups) != 2 || all.Truncated || len(first.Groups) != 1 || !first.Truncated || first.Groups[0].Head != "4" || first.Groups[0].Messages != 3 {
		t.Errorf("%+v and %+v", all, first)
	}

	completeWithHello(t, client, jobQueue)
	for _, id := range []uint64{2, 3} {
		if err := client.Queue().Cancel(t.Context(), jobQueue, id, nil); err != nil {
			t.Fatal(err)
		}
	}
	finished := settings.AdminPathQueueFinished + ofJobQueue
	expectTexts(t, "finished", allPages(t, b, finished, "jobs", "before", "state"), "cancelled", "cancelled", "completed")
	expectTexts(t, "before 0", allPages(t, b, finished+"&before=0", "jobs", "before", "id"))
	cut := adminGet[adminapi.QueueJobs](t, b, finished+"&before=2&max_bytes=2").Jobs[0]
	whole := adminGet[adminapi.QueueJob](t, b, settings.AdminPathQueueJob+ofJobQueue+"&id=1")
	unknown := adminGet[adminapi.QueueJob](t, b, settings.AdminPathQueueJob+ofJobQueue+"&id=99")
	if cut.Result != "aGU=" || cut.ResultSize != 5 || whole.Result != "aGVsbG8=" || unknown.State != wire.QueueJobStateUnknown.String() {
		t.Errorf("%+v, %+v and %+v", cut, whole, unknown)
	}
}

func TestAdminShowsTheOptionsOfAJob(t *testing.T) {
	b, _ := startMarked(t)
	options := &fitz.SendOptions{Priority: -3, MaxAttempts: 4, Delay: time.Hour, ExpiresAfter: 2 * time.Hour}
	if _, err := connectSDK(t, b).Queue().Send(t.Context(), jobQueue, nil, options); err != nil {
		t.Fatal(err)
	}
	job := adminGet[adminapi.QueueJob](t, b, settings.AdminPathQueueJob+ofJobQueue+"&id=1")
	if job.Priority != "-3" || job.MaxAttempts != 4 || job.ReadyAt <= job.SentAt || job.ExpiresAt <= job.ReadyAt {
		t.Errorf("%+v", job)
	}
}

// storeRecordAndGroup stores what the examples of the paths for jobs ask for: a finished job with
// the next ID, and a group with a blocked job.
func storeRecordAndGroup(t *testing.T, b *broker.Broker) {
	t.Helper()
	const queue = "queue://shop/jobs/mail"
	client, keep := connectSDK(t, b), time.Hour
	entries := []fitz.QueueEntry{{KeepFinished: &keep}, {Group: "g"}, {Group: "g"}}
	if _, err := client.Queue().SendMany(t.Context(), queue, entries, nil); err != nil {
		t.Fatal(err)
	}
	completeWithHello(t, client, queue)
}

func connectSDK(t *testing.T, b *broker.Broker) *fitz.Client {
	t.Helper()
	client, err := fitz.Connect(t.Context(), "fitz://"+b.Addresses()["tcp"])
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = client.Close() })
	return client
}

// completeWithHello completes the next job of a queue with the result hello.
func completeWithHello(t *testing.T, client *fitz.Client, queue string) {
	t.Helper()
	messages, err := client.Queue().Receive(t.Context(), queue, nil)
	if err != nil || len(messages) != 1 {
		t.Fatal(messages, err)
	}
	if err := cmp.Or(messages[0].SetResult([]byte("hello")), messages[0].Complete(t.Context())); err != nil {
		t.Fatal(err)
	}
}
