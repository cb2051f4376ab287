package cluster

import (
	"bufio"
	"bytes"
	"testing"

	"github.com/fitzwire/fitz/broker/cluster/link"
	"github.com/fitzwire/fitz/broker/cluster/replica"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

func FuzzControlConnection(f *testing.F) {
	hello := link.Hello{Kind: link.Control, From: "a", ID: 7}
	valid := bytes.NewBuffer([]byte{itemKeepAlive, itemReport})
	if err := link.WriteJSON(valid, replica.Report{Name: "a", ID: 7, Names: []string{"a", "b", "c"}}); err != nil {
		f.Fatal(err)
	}
	f.Add(valid.Bytes())
	f.Add([]byte{itemReport, 0xff, 0xff, 0xff, 0xff})
	f.Fuzz(func(t *testing.T, data []byte) {
		for in := bufio.NewReader(bytes.NewReader(data)); ; {
			report, message, err := readItem(in, hello)
			switch {
			case err != nil:
				return
			case report != nil && (report.Name != "a" || report.ID != 7 || len(report.Names) > bounds.ClusterNodesMax):
				t.Fatalf("accepted %+v", report)
			case message != nil && message.Bulk():
				t.Fatal("accepted an append")
			}
		}
	})
}
