package admin_test

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/broker/admin"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/admindispatch"
	"github.com/fitzwire/fitz/generated/go/settings"
)

func TestOpenReadsLeaveContentAndChangesGuarded(t *testing.T) {
	open := admin.Options{Port: 4192, Token: func() string { return "right" }, OpenReads: true}
	remote := open
	remote.AnyHost = true
	expect := func(o admin.Options, path string, want int, authorization ...string) {
		t.Helper()
		if got := ask(o, "localhost:4192", path, authorization...).Code; got != want {
			t.Errorf("%s with %q, any host %t: %d, want %d", path, authorization, o.AnyHost, got, want)
		}
	}
	expect(open, query, http.StatusOK)
	expect(open, query, http.StatusOK, "Bearer right")
	expect(open, query, http.StatusUnauthorized, "Bearer wrong")
	expect(remote, query, http.StatusUnauthorized)
	for _, path := range []string{
		settings.AdminPathBackup, settings.AdminPathDeadLetters, settings.AdminPathQueueMessages, settings.AdminPathKVKeys, settings.AdminPathStreamRecords,
	} {
		expect(open, path, http.StatusUnauthorized)
	}
	for path, p := range settings.AdminPaths {
		if p.Changes {
			expect(open, path, http.StatusUnauthorized)
		}
	}
}

// purgeCounter serves only the purge of a queue.
type purgeCounter struct {
	admindispatch.QueueHandler
	purges *int
}

func (c purgeCounter) QueuePurge(context.Context, *admindispatch.QueuePurge) (adminapi.Changed, error) {
	*c.purges++
	return adminapi.Changed{}, nil
}

func TestOtherOriginsCannotChangeAnything(t *testing.T) {
	purges := 0
	o := admin.Options{Port: 4192, Token: func() string { return "right" }, Log: slog.New(slog.DiscardHandler)}
	o.Queue = purgeCounter{purges: &purges}
	post := func(path string, origins ...string) *httptest.ResponseRecorder {
		request := httptest.NewRequest(http.MethodPost, "http://localhost:4192"+path+"?family=1&route=queue://r/a/q", nil)
		request.Header = http.Header{"Authorization": {"Bearer right"}, "Origin": origins}
		recorder := httptest.NewRecorder()
		admin.Handler(o).ServeHTTP(recorder, request)
		return recorder
	}
	for path, p := range settings.AdminPaths {
		if !p.Changes {
			continue
		}
		for _, origin := range []string{"https://other.example", "http://localhost:4193", "null", ""} {
			if answer := post(path, origin); answer.Code != http.StatusForbidden || !strings.Contains(answer.Body.String(), "origin.invalid") {
				t.Errorf("%s from %q: %d %s", path, origin, answer.Code, answer.Body)
			}
		}
	}
	post(settings.AdminPathQueuePurge)
	post(settings.AdminPathQueuePurge, "http://localhost:4192")
	if purges != 2 {
		t.Errorf("%d purges, want that of the page and that of a tool", purges)
	}
}
