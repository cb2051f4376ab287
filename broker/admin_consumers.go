package broker

import (
	"fmt"

	"github.com/fitzwire/fitz/broker/consumer"
	"github.com/fitzwire/fitz/generated/go/adminapi"
)

// consumerFindings returns the warnings about stream consumers that are about to miss records, and
// about those that have stopped.
func consumerFindings(stopped, nearRetention []consumer.Trouble) []adminapi.Finding {
	describe := func(problem func(consumer.Trouble) string) func(consumer.Trouble) (uint32, string) {
		return func(t consumer.Trouble) (uint32, string) {
			message := fmt.Sprintf("the stream consumer of %q in family %d %s", t.Queue, t.Family, problem(t))
			if t.Consumers > 1 {
				message += fmt.Sprintf("; %s this problem", counted(t.Consumers-1, "more has", "more have"))
			}
			return t.Family, message
		}
	}
	behind := familyFindings(adminapi.FindingKindUnreadRecords, "stream consumers may also miss records in ",
		nearRetention, describe(func(t consumer.Trouble) string {
			return fmt.Sprintf("may miss records: its unread ones take %d%% of a stream's retention", t.RetentionPercent)
		}))
	return append(behind, familyFindings(adminapi.FindingKindStoppedConsumers, "stream consumers have also stopped in ",
		stopped, describe(func(t consumer.Trouble) string { return "has stopped: " + t.Reason }))...)
}
