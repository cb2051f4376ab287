package cluster

import (
	"bufio"
	"bytes"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/broker/cluster/agreement"
	"github.com/fitzwire/fitz/broker/cluster/internal/golden"
	"github.com/fitzwire/fitz/broker/cluster/link"
	"github.com/fitzwire/fitz/broker/cluster/replica"
)

// The packages link, replica and filesync pin the other frames.
func TestFramesArePinned(t *testing.T) {
	f := golden.Open(t)
	pin := func(name string, on link.Kind, item byte, report *replica.Report, message *replica.Message) {
		written := bytes.NewBuffer([]byte{item})
		if report != nil {
			f.Must(link.WriteJSON(written, report))
		}
		if message != nil {
			f.Must(new(replica.Replica).Write(written, *message, func() {}))
		}
		in := bufio.NewReader(bytes.NewReader(f.Check(name, written.Bytes())))
		gotReport, gotMessage, err := readItem(in, link.Hello{Kind: on, From: "a", ID: 1})
		f.Must(err)
		f.Equal(name, []any{gotReport, gotMessage != nil, in.Buffered()}, []any{report, message != nil, 0})
	}
	message := func(raftType string) *replica.Message {
		const header, term = "\x00\x00\x00\x00\x00\x00\x00\x02\x00\x00\x00\x04", "\x20\x05"
		m, err := replica.ReadMessage(strings.NewReader(header + raftType + term))
		f.Must(err)
		return &m
	}
	const heartbeat, appendEntries = "\x08\x08", "\x08\x03"
	names := []string{"a", "b", "c"}
	pin("itemKeepAlive", link.Appends, itemKeepAlive, nil, nil)
	pin("itemMessage", link.Control, itemMessage, nil, message(heartbeat))
	pin("itemMessage with an append", link.Appends, itemMessage, nil, message(appendEntries))
	pin("itemReport of a new node", link.Control, itemReport, &replica.Report{Name: "a", ID: 1, Names: names}, nil)
	pin("itemReport", link.Control, itemReport, &replica.Report{
		Name: "a", ID: 1, Cluster: 2, Names: names, Format: 5, Applied: 6, Free: 7, Total: 8, Low: true, Unfit: true,
		Files: replica.Files{Missing: 9, Behind: true, Fetching: true}, Blocked: true, Replicating: []uint64{3, 4},
	}, nil)
	pin("itemReport with a clock and settings", link.Control, itemReport, &replica.Report{
		Name: "a", ID: 1, Names: names, Skewed: true, Agreement: agreement.Report{
			Process: 2, Wall: 3, Sent: 4, Echoes: map[uint64]int64{5: -6}, Settings: agreement.Digests{"limits/queue_key_ms": "07"}, Outvoted: true,
		},
	}, nil)
	pin("itemReport with an older format", link.Control, itemReport, &replica.Report{
		Name: "a", ID: 1, Names: names, Format: 6, OldestFormat: 5,
	}, nil)
	pin("itemReport with the agreed names", link.Control, itemReport, &replica.Report{Name: "a", ID: 1, Names: names, Wanted: names}, nil)
	pin("itemReport with domains", link.Control, itemReport, &replica.Report{Name: "a", ID: 1, Names: names, Domains: 1 << 55}, nil)
	pin("itemReport with an index", link.Control, itemReport, &replica.Report{
		Name: "a", ID: 1, Names: names, Indexing: true, Agreement: agreement.Report{Process: 2, IndexBudget: 3},
	}, nil)
	pin("itemReport with protect_connectors", link.Control, itemReport, &replica.Report{
		Name: "a", ID: 1, Names: names, Agreement: agreement.Report{Process: 2, Connectors: "07"},
	}, nil)
	f.RequireConstants("item")
	f.RequireFields(replica.Report{}, replica.Files{}, agreement.Report{})
}
