package main

import (
	"slices"
	"strings"
	"testing"
)

func TestEveryWorkloadNamesRows(t *testing.T) {
	for key, workloads := range domains {
		if !strings.Contains(pageText, `.Domain "`+key+`"`) {
			t.Errorf("page.tmpl lacks the table %q", key)
		}
		for _, w := range workloads {
			for name := range strings.FieldsSeq(w.rows) {
				if !slices.Contains(rowNames(), name) {
					t.Errorf("no row is %q", name)
				}
			}
		}
	}
}

func TestLossNeedsATitleAndACause(t *testing.T) {
	rep := new(report)
	for _, c := range []claim{
		{Name: "pair"}, {Name: "watch"}, {Name: "page"}, {Name: "call-serial", Timed: true}, {Name: "store-64", Peer: "a plain file"},
	} {
		rep.Rows = append(rep.Rows, result{claim: c, Ours: rounds{{Figure: 1}}, Theirs: rounds{{Figure: 2}}})
	}
	if got := rep.hiddenLosses(); !slices.Equal(got, []string{"watch", "page"}) {
		t.Error(got)
	}
}
