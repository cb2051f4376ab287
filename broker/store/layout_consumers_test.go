package store_test

import (
	"testing"

	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// writeConsumerLayouts stores a stream consumer with every option, at a position that is not 0.
func writeConsumerLayouts(t *testing.T, s *storetest.Session) {
	code := s.Call(wire.TypeStreamCreateConsumer, &wire.StreamCreateConsumerRequest{
		Queue: "queue://r/a/fed", Selector: "stream://r/a/s", Order: wire.StreamConsumerOrderNone, HasOrder: true,
		Types: []string{"paid", "packed"}, HasTypes: true, ExceptTypes: []string{"packed"}, HasExceptTypes: true,
		TypePrefix: "pa", HasTypePrefix: true, Window: 7, HasWindow: true,
		Start: wire.StreamConsumerStartEnd, HasStart: true,
	}, nil)
	if code != 0 {
		t.Fatal(code)
	}
}

// writePassedStreamLayouts stores a consumer that has passed the last three records of a stream.
func writePassedStreamLayouts(t *testing.T, s *storetest.Session) {
	records := make([]wire.StreamNewRecord, 7)
	code := s.Call(wire.TypeStreamAppendBatch,
		&wire.StreamAppendBatchRequest{Route: "stream://r/passed/s", Sync: true, Records: records}, nil)
	if code == 0 {
		code = s.Call(wire.TypeStreamCreateConsumer, &wire.StreamCreateConsumerRequest{
			Queue: "queue://r/passed/fed", Selector: "stream://r/passed/*", Window: 9, HasWindow: true,
		}, nil)
	}
	if code != 0 {
		t.Fatal(code)
	}
}
