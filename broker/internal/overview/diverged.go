package overview

import (
	"fmt"

	"github.com/fitzwire/fitz/broker/queue"
	"github.com/fitzwire/fitz/generated/go/adminapi"
)

// divergedFindings returns the warnings about jobs whose flows have diverged from their journals.
func divergedFindings(diverged []queue.Diverged) []adminapi.Finding {
	return familyFindings(adminapi.FindingKindStalledJobs, "flows have also diverged in ", diverged, describeDiverged)
}

// describeDiverged ends with the job's error, because that ends with a command to copy.
func describeDiverged(d queue.Diverged) (family uint32, message string) {
	message = fmt.Sprintf("job %d in %q of tenant %d cannot continue", d.ID, d.Route, d.Family)
	if d.Jobs > 1 {
		message += ", like " + counted(d.Jobs-1, "more job", "more jobs")
	}
	if d.Queues > 1 {
		message += ", and " + counted(uint64(d.Queues-1), "more queue has", "more queues have") + " this problem"
	}
	return d.Family, message + "; " + d.Error
}
