package main

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// get returns the status and the body of an admin request, and the error that has cut the body off.
func (s *site) get(target string) (status int, body []byte, err error) {
	s.t.Helper()
	request, _ := http.NewRequestWithContext(s.t.Context(), http.MethodGet, s.admin+target, nil)
	request.Header.Set("Authorization", "Bearer "+siteToken)
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		s.t.Fatal(err)
	}
	defer response.Body.Close()
	body, err = io.ReadAll(response.Body)
	return response.StatusCode, body, err
}

// reject makes a dead letter of a body in queue://r/a/k, and returns its ID.
func (s *site) reject(body string) uint64 {
	s.t.Helper()
	s.ok("queue send queue://r/a/k -", body)
	client, err := fitz.Connect(s.t.Context(), s.proxy.url())
	if err != nil {
		s.t.Fatal(err)
	}
	defer client.Close()
	messages, err := client.Queue().Receive(s.t.Context(), "queue://r/a/k", nil)
	if err != nil || len(messages) != 1 {
		s.t.Fatal(messages, err)
	}
	if err := messages[0].Reject(s.t.Context(), `a reason with "body":"`); err != nil {
		s.t.Fatal(err)
	}
	return messages[0].ID
}

// deadBodies describes the listing of dead letters: for each its size, the size of the body that it
// has, and its marks.
func (s *site) deadBodies(query string) string {
	s.t.Helper()
	_, answer, err := s.get(settings.AdminPathDeadLetters + "?family=1&selector=queue://r/a/k" + query)
	var listed adminapi.DeadLetters
	if err != nil || json.Unmarshal(answer, &listed) != nil {
		s.t.Fatalf("%v: %.200s", err, answer)
	}
	var facts []string
	for _, m := range listed.Messages {
		body, _ := base64.StdEncoding.DecodeString(m.Body)
		facts = append(facts, fmt.Sprintf("%d %d large=%t corrupt=%t", m.Size, len(body), m.LargeBody, m.Corrupt))
	}
	return strings.Join(facts, ", ")
}

// T-26
func TestDeadLettersHaveTheirLargeBodies(t *testing.T) {
	t.Parallel()
	s, other := newSite(t), strings.Repeat("y", 100_000)
	first, second := s.reject(threeBlocks), s.reject(other)
	const has, lacks = "%[1]d %[1]d large=false corrupt=false", "%d 0 large=true corrupt=false"
	both := func(a, b string) string { return fmt.Sprintf(a, len(threeBlocks)) + ", " + fmt.Sprintf(b, len(other)) }
	for query, want := range map[string]string{
		"": both(has, has), "&large_bodies=none": both(lacks, lacks), fmt.Sprint("&large_bodies=0,", second): both(lacks, has),
	} {
		if got := s.deadBodies(query); got != want {
			t.Errorf("%q lists %s, want %s", query, got, want)
		}
	}
	if status, _, _ := s.get(settings.AdminPathDeadLetters + "?family=1&selector=queue://**&large_bodies=some"); status != http.StatusBadRequest {
		t.Errorf("an invalid parameter gives %d", status)
	}
	s.steps(
		step{line: fmt.Sprint("queue dead show queue://r/a/k @ --raw ", first), out: threeBlocks},
		step{line: "queue dead show queue://r/a/k @", out: threeBlocks + "\n" + other + "\n"},
	)
}
