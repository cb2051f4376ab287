package endpoint

import (
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/wire"
)

// receiveTwo takes two jobs, of which the second has an attachment. The KEEP of the first fails with a code.
func receiveTwo(t *testing.T, code wire.Code) (*script, Result, error) {
	taken, _ := (&wire.QueueTakeReply{
		Deliveries: []wire.QueueDelivery{{MessageID: 1, Attempt: 1, HasBody: true}, {MessageID: 2, Attempt: 1, HasBody: true}},
		Files:      []wire.QueueFile{{Index: 1, Size: 7}}, HasFiles: true,
	}).AppendValue(nil)
	kept, _ := (&wire.QueueKeepReply{Granted: 1500}).AppendValue(nil)
	s := &script{replies: [][]byte{taken, wire.AppendCoded(nil, code, ""), kept}}
	result, err := s.run(t, "queue.receive", `{"route":"queue://a/b/c","count":2}`)
	return s, result, err
}

func (s *script) expectRelease(t *testing.T) {
	t.Helper()
	var sent wire.QueueSettleRequest
	err := sent.DecodeValue(s.last)
	if err != nil || len(sent.Settlements) != 2 || sent.Settlements[1].Outcome != wire.QueueOutcomeRelease {
		t.Errorf("the last request is no release: %+v, %v", sent, err)
	}
}

func TestJobThatIsCancelledBeforeItsKeepIsLeftOut(t *testing.T) {
	s, result, err := receiveTwo(t, wire.CodeQueueMessageNotFound)
	text := string(result.JSON)
	if err != nil || strings.Contains(text, `"id":"1"`) || !strings.HasSuffix(text, `&size=7"}}],"reservation":"1.5s"}`) {
		t.Fatalf("got %s, %v", text, err)
	}
	result.Undo(t.Context())
	s.expectRelease(t)
}

func TestFailedKeepReleasesAllJobs(t *testing.T) {
	s, _, err := receiveTwo(t, wire.CodeQueueBackendError)
	if p, _ := err.(*Problem); p == nil || p.Status != 500 || !strings.Contains(string(p.JSON()), `"outcome":"unknown"`) {
		t.Errorf("got %v", err)
	}
	s.expectRelease(t)
}
