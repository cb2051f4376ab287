package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Kafka and the queues hold what earlier releases wrote, so never change the values that this test expects.
func TestOffsetsAndMessagesKeepTheirReleasedForm(t *testing.T) {
	const topic = "ab0000000000000000000000000000cd"
	o := &offsets{layout: layout{id: [16]byte{0: 0xab, 15: 0xcd}}}
	if got := o.stamp(); got != "fitz-connect "+topic {
		t.Errorf("the metadata of an offset is %s", got)
	}
	if owner, stamp := splitMetadata(new("fitz-connect " + topic)); owner != "" || stamp != o.stamp() {
		t.Errorf("metadata without an owner is read as %q and %q", owner, stamp)
	}
	if idHeader != "fitz-id" {
		t.Errorf("a sink's ID header is %s", idHeader)
	}
	s := &source{offsets: o, next: positions{11: {Offset: 20}}}
	s.add(kgo.FetchPartition{Partition: 11, LogStartOffset: 30, Records: []*kgo.Record{
		{LeaderEpoch: 12, Offset: 30, Key: []byte("text")},
		{LeaderEpoch: 12, Offset: 31, Key: []byte{0, 0xfb, 0xff, 0xfe}},
	}})
	for i, want := range [][3]string{
		{topic + "/11/gap/20", "", ""}, {topic + "/11/12/30", "text", ""}, {topic + "/11/12/31", "", "APv//g=="},
	} {
		m := s.ready[i]
		if got := [3]string{m.ID, m.Headers["kafka-key"], m.Headers["kafka-key-base64"]}; got != want {
			t.Errorf("the ID and the keys are %q, want %q", got, want)
		}
	}
}
