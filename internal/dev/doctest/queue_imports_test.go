package doctest

import (
	"go/parser"
	"os"
	"slices"
	"testing"
)

// queueGateways are the only files of broker/queue that may import what shows or repairs queues. Code for the admin
// API, the metrics or a salvage cannot be written without these imports, so it cannot settle among the requests.
var queueGateways = map[string][]string{
	"broker/queue/internal/view":   {"admin.go", "domain.go", "family.go", "info.go"},
	"broker/queue/internal/repair": {"load.go"},
	"generated/go/adminapi":        {"admin.go", "operations.go"},
	"generated/go/admindispatch":   {"admin.go"},
	"generated/go/metrics":         {"domain.go"},
}

func TestQueueRequestsNeitherShowNorRepair(t *testing.T) {
	packages, err := sources(os.DirFS(root), []string{"broker/queue"}, parser.ImportsOnly)
	if err != nil || len(packages["broker/queue"]) == 0 {
		t.Fatalf("no source of broker/queue: %v", err)
	}
	for name, file := range packages["broker/queue"] {
		imports, err := importsOf(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, imported := range imports {
			if allowed, limited := queueGateways[imported]; limited && !slices.Contains(allowed, name) {
				t.Errorf("broker/queue/%s imports %s; put what only reads into internal/view, and repairs into internal/repair",
					name, imported)
			}
		}
	}
}
