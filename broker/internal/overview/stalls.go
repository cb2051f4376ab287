package overview

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/fitzwire/fitz/broker/queue"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// longPause is how long the jobs of a paused queue or group wait before that is a finding. A pause is
// deliberate, so it needs attention only once it looks forgotten, as for the alert FitzQueuePaused.
const longPause = 6 * time.Hour

// stalledFindings returns the warnings about jobs that have waited for queue_stall_ms, the most
// important cause first. Stranded jobs have their own finding, which comes sooner.
func stalledFindings(stalled []queue.Stalled) (found []adminapi.Finding) {
	byCause := map[wire.QueueStallCause][]queue.Stalled{}
	for _, s := range stalled {
		paused := s.Stall.Cause == wire.QueueStallCausePaused || s.Stall.Cause == wire.QueueStallCauseGroupPaused
		if paused && s.Stall.Waited < uint64(longPause.Milliseconds()) {
			continue
		}
		byCause[s.Stall.Cause] = append(byCause[s.Stall.Cause], s)
	}
	delete(byCause, wire.QueueStallCauseStranded)
	for _, cause := range slices.Sorted(maps.Keys(byCause)) {
		also := fmt.Sprintf("jobs also wait with the cause %s in ", queue.StallCauseName(cause))
		found = append(found, familyFindings(adminapi.FindingKindStalledJobs, also, byCause[cause], describeStalled)...)
	}
	return found
}

func describeStalled(s queue.Stalled) (family uint32, message string) {
	message = fmt.Sprintf("jobs in %q of tenant %d have %s", s.Route, s.Family, queue.DescribeStall(s.Stall)+s.Note)
	if s.Queues > 1 {
		message += fmt.Sprintf("; %s this problem", counted(uint64(s.Queues-1), "more queue has", "more queues have"))
	}
	return s.Family, message
}

// silentFindings returns the warnings about jobs that have run for queue_stall_ms without progress.
func silentFindings(silent []queue.Silent) []adminapi.Finding {
	return familyFindings(adminapi.FindingKindStalledJobs, "jobs also run without progress in ", silent, describeSilent)
}

func describeSilent(s queue.Silent) (family uint32, message string) {
	message = fmt.Sprintf("job %d in %q of tenant %d has run for %v without progress", s.ID, s.Route, s.Family, s.For.Round(time.Second))
	if s.Jobs > 1 {
		message += ", like " + counted(uint64(s.Jobs-1), "more job", "more jobs")
	}
	message += "; " + queue.SilenceRemedy
	if s.Queues > 1 {
		message += fmt.Sprintf("; %s this problem", counted(uint64(s.Queues-1), "more queue has", "more queues have"))
	}
	return s.Family, message
}
