package overview

import (
	"testing"

	"github.com/fitzwire/fitz/broker/queue"
	"github.com/fitzwire/fitz/generated/go/adminapi"
)

//
func TestDivergedFlowIsAWarning(t *testing.T) {
	diverged := queue.Diverged{Family: 1, Queues: 2, Route: "queue://r/a/q", Jobs: 3, ID: 7, Error: "the flow has diverged: why"}
	o := Of(&Facts{Status: adminapi.Status{State: adminapi.StatusStateReady}, Diverged: []queue.Diverged{diverged}})
	const want = `job 7 in "queue://r/a/q" of tenant 1 cannot continue, like 2 more jobs, and 1 more queue has this problem; ` +
		"the flow has diverged: why"
	if o.Health != adminapi.OverviewHealthWarning || len(o.Findings) != 1 || o.Findings[0].Message != want {
		t.Errorf("%+v", o)
	}
}
