package e2e_test

import (
	"testing"

	"github.com/fitzwire/fitz/generated/go/adminapi"
)

func TestRequestsAndJobsAreCountedByTenant(t *testing.T) {
	b, _ := startMarked(t, "--family-name", "2=Globex")
	queue := connectSDK(t, b).Queue()
	for range 3 {
		if _, err := queue.Send(t.Context(), jobQueue, nil, nil); err != nil {
			t.Fatal(err)
		}
	}
	got, err := queue.Receive(t.Context(), jobQueue, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := got[0].Complete(t.Context()); err != nil {
		t.Fatal(err)
	}
	tenants := b.Status().Tenants
	if s := tenants[0]; s.Requests != 5 || s.JobsSent != 3 || s.JobsRemoved != 1 || s.JobsWaiting != 2 || s.Name != "" {
		t.Errorf("the busy tenant: %+v", s)
	}
	if s := tenants[1]; s != (adminapi.Tenant{Family: 2, Name: "Globex"}) {
		t.Errorf("the idle tenant: %+v", s)
	}
	for range 2 { // a second scrape adds nothing
		if n := metric(t, b, "fitz_family_requests_total"); n != 5 {
			t.Errorf("the metric has %v requests", n)
		}
	}
}
