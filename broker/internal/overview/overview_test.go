package overview

import (
	"slices"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func TestFindingsNameFamiliesAndUnreachableNodes(t *testing.T) {
	status := adminapi.Status{State: adminapi.StatusStateReady}
	status.Queue.Dead = 20
	nodes := []adminapi.ClusterNode{{Name: "a", Reachable: true}, {Name: "b"}}
	for named, families := range map[string][]uint32{
		"tenant 2":           {2},
		"tenants 2, 5 and 7": {2, 5, 7},
		"tenants 1, 2, 3, 4, 5, 6, 7, 8, 9, 10 and 2 more": {1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12},
	} {
		var got []string
		for _, f := range findingsOf(&status, nil, families, nodes) {
			got = append(got, f.Severity+" "+f.Message)
		}
		want := []string{"warning node b is unreachable", "warning 20 jobs are in the dead letters of " + named}
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestFindingsNameDifferencesBetweenNodes(t *testing.T) {
	const message = "the clock of node c is 2h0m0s ahead"
	found := differenceFindings(adminapi.Cluster{RetentionPaused: true, Differences: []adminapi.ClusterDifference{{Message: message}}})
	if len(found) != 2 || found[0].Severity != adminapi.FindingSeverityWarning || found[1].Message != message {
		t.Errorf("got %q", found)
	}
}

func TestFindingOfStrandedJobsNamesTheRemedy(t *testing.T) {
	found := strandedFindings([]queue.Stranded{{Family: 2, Queues: 2, Route: "queue://r/a/q", Payload: domain.Attachment, Jobs: 3}})
	const want = `no connected consumer can take 3 jobs in "queue://r/a/q" of tenant 2: start a consumer that asks for attachments; ` +
		"1 more queue has such jobs"
	if len(found) != 1 || found[0].Message != want || found[0].Kind != adminapi.FindingKindStrandedJobs {
		t.Errorf("%+v", found)
	}
}

func TestFindingsOfStalledJobsNameTheCauseButNoGroup(t *testing.T) {
	const route = "queue://r/a/q"
	found := stalledFindings([]queue.Stalled{
		{Family: 1, Queues: 1, Route: route, Stall: wire.QueueStall{Cause: wire.QueueStallCauseStranded, Waited: 1}},
		{Family: 1, Queues: 2, Route: route, Stall: wire.QueueStall{Cause: wire.QueueStallCauseGroup, Waited: 2_400_000, HeldBy: 7, Key: "ann"}},
	})
	const want = `jobs in "queue://r/a/q" of tenant 1 have waited for 40m0s: their group is stuck behind job 7; 1 more queue has this problem`
	if len(found) != 1 || found[0].Message != want || found[0].Kind != adminapi.FindingKindStalledJobs {
		t.Errorf("%+v", found)
	}
}

//
func TestPauseAffectsHealthOnlyAfterSixHours(t *testing.T) {
	for waited, want := range map[time.Duration]string{
		6*time.Hour - time.Millisecond: adminapi.OverviewHealthOk, 6 * time.Hour: adminapi.OverviewHealthWarning,
	} {
		stall := wire.QueueStall{Cause: wire.QueueStallCausePaused, Waited: uint64(waited.Milliseconds())}
		o := Of(&Facts{
			Status:  adminapi.Status{State: adminapi.StatusStateReady},
			Stalled: []queue.Stalled{{Family: 1, Queues: 1, Route: "queue://r/a/q", Stall: stall}},
		})
		if o.Health != want {
			t.Errorf("after %v: %+v", waited, o)
		}
	}
}

func TestFindingsOfFailingQueuesAreLimited(t *testing.T) {
	var failing []queue.Failing
	for i := range familiesNamed + 2 {
		failing = append(failing, queue.Failing{Family: uint32(i + 1), Queues: 3, Route: "queue://r/a/q", Failures: 7})
	}
	found := failingFindings(failing)
	if len(found) != familiesNamed+1 || found[familiesNamed].Message != "queues are also failing in tenants 11 and 12" ||
		found[0].Message != `the last 7 attempts in "queue://r/a/q" of tenant 1 have all failed; 2 more queues are failing` {
		t.Errorf("got %q", found)
	}
}

//
func TestJobWithoutProgressIsAWarning(t *testing.T) {
	silent := queue.Silent{Family: 1, Queues: 1, Route: "queue://r/a/q", Jobs: 3, ID: 7, For: 6 * time.Minute}
	o := Of(&Facts{Status: adminapi.Status{State: adminapi.StatusStateReady}, Silent: []queue.Silent{silent}})
	const want = `job 7 in "queue://r/a/q" of tenant 1 has run for 6m0s without progress, like 2 more jobs; ` + queue.SilenceRemedy
	if o.Health != adminapi.OverviewHealthWarning || o.Findings[0].Message != want {
		t.Errorf("%+v", o)
	}
}
