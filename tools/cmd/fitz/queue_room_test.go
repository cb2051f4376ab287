package main

import (
	"io"
	"net/http"
	"strings"
	"testing"
)

// roomWaitSeries returns the series of fitz_queue_room_wait_info.
func (s *site) roomWaitSeries() (series string) {
	s.t.Helper()
	request, err := http.NewRequestWithContext(s.t.Context(), http.MethodGet, s.admin+"/metrics", nil)
	if err != nil {
		s.t.Fatal(err)
	}
	request.Header.Set("Authorization", "Bearer "+siteToken)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		s.t.Fatal(err)
	}
	defer func() { _ = response.Body.Close() }()
	text, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		s.t.Fatal(response.Status, err)
	}
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "fitz_queue_room_wait_info") {
			series += line
		}
	}
	return series
}

// The children of job 1, which is in another queue, take the spare that job 2 needs for its own.
func TestWaitForRoomNamesTheLimitTheLargestFlowAndTheWayOut(t *testing.T) {
	t.Parallel()
	s := newSite(t, "--limit", "queue_depth_max=4")
	s.ok("queue send queue://r/b/secret large", "")
	s.ok(onQueue("send small"), "")
	small := s.hold()
	for range 4 {
		s.ok("queue send queue://r/a/child x", "")
	}
	s.ok("queue send queue://r/a/child x --parent queue://r/b/secret#1/pick", "")
	if code, _, message := s.run("queue send queue://r/a/child x --parent queue://r/a/k#2/pick", ""); code == 0 {
		t.Fatalf("the child has got room: %s", message)
	}
	if err := small.Retry(t.Context(), "full", nil); err != nil {
		t.Fatal(err)
	}

	const limit, remedy = "queue_depth_max is reached. The flow of job 1 in ", "let that flow end or cancel it, drop dead letters"
	for _, line := range []string{onQueue("get 2"), onQueue("info")} {
		s.prints(line, limit+"another queue", remedy)
		if out := s.ok(line, ""); strings.Contains(out, "secret") {
			t.Errorf("%s: %s", line, out)
		}
	}
	s.prints("status @", "\nno room   1 ", `tenant 1: jobs in "queue://r/a/k" wait for room: `+limit+`"queue://r/b/secret"`, remedy)
	s.prints(onQueue("search @ --json"), limit+`\"queue://r/b/secret\"`)
	if series := s.roomWaitSeries(); series != `fitz_queue_room_wait_info{family="1",flow="1",limit="queue_depth_max"} 1`+"\n" {
		t.Errorf("metrics: %q", series)
	}

	s.ok("queue purge queue://r/a/child @ --yes", "")
	if out := s.ok("status @", "") + s.ok(onQueue("get 2"), "") + s.roomWaitSeries(); strings.Contains(out, "room") {
		t.Errorf("after the purge: %s", out)
	}
}
