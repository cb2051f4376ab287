package broker

import (
	"slices"
	"testing"

	"github.com/fitzwire/fitz/generated/go/adminapi"
)

func TestFindingsNameFamiliesAndUnreachableNodes(t *testing.T) {
	status := adminapi.Status{State: adminapi.StatusStateReady}
	status.Queue.Dead = 20
	nodes := []adminapi.ClusterNode{{Name: "a", Reachable: true}, {Name: "b"}}
	for named, families := range map[string][]uint32{
		"family 2":            {2},
		"families 2, 5 and 7": {2, 5, 7},
		"families 1, 2, 3, 4, 5, 6, 7, 8, 9, 10 and 2 more": {1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12},
	} {
		var got []string
		for _, f := range findingsOf(&status, nil, families, nodes) {
			got = append(got, f.Severity+" "+f.Message)
		}
		want := []string{"warning node b is unreachable", "warning 20 jobs are in the dead letters of " + named}
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
