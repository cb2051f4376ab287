package kv

import (
	"fmt"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/tools/internal/cli"
)

func TestExportKeepsItsSnapshotAndCountsLaterChanges(t *testing.T) {
	t.Parallel()
	client := fitztest.Start(t).Holder()
	apply := func(operations ...operation) {
		t.Helper()
		if err := (&batch{operations: operations}).commit(t.Context(), client, "kv://r/a/k"); err != nil {
			t.Fatal(err)
		}
	}
	put := func(key, value string) operation { return operation{name: opPut, key: key, value: []byte(value)} }
	apply(put("changed", "1"), put("deleted", "2"), put("same", "3"))
	var lines strings.Builder
	x := &export{App: &cli.App{}, route: "kv://r/a/k", lines: &lines}
	err := client.KV().View(t.Context(), x.route, func(snapshot *fitz.KVTransaction) error {
		apply(put("changed", "later"), operation{name: opDel, key: "deleted"})
		return x.printWithExpiry(t.Context(), client, snapshot, []fitz.KVPair{
			{Key: "changed", Value: []byte("1")}, {Key: "deleted", Value: []byte("2")}, {Key: "expired"}, {Key: "same", Value: []byte("3")},
		})
	})
	const line = `{"key":%q,"route":"kv://r/a/k","value":"%d"}` + "\n"
	if want := fmt.Sprintf(line+line+line, "changed", 1, "deleted", 2, "same", 3); err != nil || lines.String() != want || x.changed != 2 {
		t.Errorf("%v, with %d changed:\n%s", err, x.changed, &lines)
	}
}
