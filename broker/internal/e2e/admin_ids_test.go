package e2e_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func TestLongListOfIDsGoesInTheBody(t *testing.T) {
	b, log := startMarked(t, "--audit")
	expect := func(path, body string, status int, want string) {
		t.Helper()
		request, _ := http.NewRequest(http.MethodPost, "http://"+b.Addresses()[settings.ListenerAdmin.Name]+path, strings.NewReader(body))
		request.Header.Set("Authorization", "Bearer "+markAdmin)
		response, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Do(request)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = response.Body.Close() }()
		answer, _ := io.ReadAll(response.Body)
		if response.StatusCode != status || !json.Valid(answer) || !strings.Contains(string(answer), want) {
			t.Errorf("%.80s with %.40q: %d %s, want %d with %s", path, body, response.StatusCode, answer, status, want)
		}
	}
	enqueueCopies(t, connectTCP(t, b), 5, wire.QueueEnqueueRequest{Route: jobQueue})
	var page struct{ Messages []struct{ ID string } }
	const named = "?family=1&route=" + jobQueue
	if _, text := askAdmin(t, b, settings.AdminPathQueueMessages+named); json.Unmarshal([]byte(text), &page) != nil || len(page.Messages) != 5 {
		t.Fatal(text)
	}
	id, cancel := page.Messages, settings.AdminPathQueueCancel+named
	others := strings.Repeat("18446744073709551615,", 2000)

	expect(cancel+"&ids="+others+id[0].ID, "", http.StatusRequestHeaderFieldsTooLarge, "request.too_large")
	expect(cancel, "ids="+others+id[0].ID+"\n", http.StatusOK, `"count":1,`)
	expect(cancel, fmt.Sprintf(`{"family": 1, "ids": [%s %q, %s]}`, others, id[1].ID, id[2].ID), http.StatusOK, `"count":2,`)
	if !strings.Contains(log.String(), "and+1002+more") {
		t.Errorf("the log does not count the ids that it leaves out: %.300s", log)
	}
	if !strings.Contains(log.String(), `"id_count":"2002"`) {
		t.Errorf("the audit does not count the ids: %.300s", log)
	}

	largest := "ids=" + strings.Repeat("0,", bounds.AdminBodyBytesMax/2-3) + "00"
	expect(cancel, largest, http.StatusOK, `"count":0,`)
	expect(cancel, largest+"0", http.StatusBadRequest, "admin_body_bytes_max")
	expect(cancel, `{"ids": []}`, http.StatusBadRequest, "ids.invalid")
	expect(cancel, `{"ids": [1`, http.StatusBadRequest, "body.invalid")
	expect(cancel, fmt.Sprintf(`{"ids": [%s], "ids": [0]}`, id[3].ID), http.StatusBadRequest, "given twice")
	expect(cancel, "ids=all&family=2", http.StatusBadRequest, "body.invalid")
	expect(cancel+"&ids=all", "ids="+id[3].ID, http.StatusBadRequest, "query.invalid")
	expect(settings.AdminPathQueuePurge+named, "ids="+id[3].ID, http.StatusBadRequest, "query.invalid")
	expect(settings.AdminPathQueuePurge+named, `{"dry_run": true}`, http.StatusBadRequest, "body.invalid")
	expect(settings.AdminPathQueuePurge+named, "{}", http.StatusOK, `"count":2,`)
}
