package overview

import (
	"fmt"

	"github.com/fitzwire/fitz/broker/queue"
	"github.com/fitzwire/fitz/generated/go/adminapi"
)

// gapFindings returns the warnings about endings that could not be appended to their stream lately.
func gapFindings(gapped []queue.Gapped) []adminapi.Finding {
	return familyFindings(adminapi.FindingKindEndingGaps, "endings are also missing in ", gapped, describeGapped)
}

func describeGapped(g queue.Gapped) (family uint32, message string) {
	message = fmt.Sprintf("%s of %q of tenant %d could not be appended to its stream: %s",
		counted(g.Count, "ending", "endings"), g.Route, g.Family, g.Cause)
	if g.Queues > 1 {
		message += fmt.Sprintf("; %s this problem", counted(uint64(g.Queues-1), "more queue has", "more queues have"))
	}
	return g.Family, message
}
