package main

import (
	"bytes"
	"slices"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/internal/backup"
)

// The programs have no user's domain, so they get the rows of one by an import, and keep them.

const firstDomainRowsFormat = 12

func (f *facts) addDomainRow(key, value []byte) {
	k := store.Split(key)
	f.add("domain %s has the row %s = %x", k.Name, show(k.Suffix), value)
}

// withDomainRows returns an export with a block of tokens and a stored value, and adds their facts.
func withDomainRows(export []byte, out *facts) []byte {
	r := must(backup.NewReader(bytes.NewReader(export)))
	if r.Format < firstDomainRowsFormat {
		return export
	}
	var rows, added store.Batch
	check(r.Each(func(key, value []byte) error {
		rows.Set(key, value)
		return nil
	}))
	added.Set(store.DomainRows.Key(r.Export.Family, "255", []byte("t")), store.AppendNumbers(nil, 1<<50))
	added.Set(store.DomainRows.Key(r.Export.Family, "255", []byte("vacme/app/größe")), []byte{0, 0, 1, 0xff})
	for _, row := range added {
		out.addDomainRow(row.Key, row.Value)
	}
	next := slices.IndexFunc(rows, func(row store.Op) bool { return store.Table(row.Key[0]) > store.DomainRows })
	var extended bytes.Buffer
	check(backup.Write(&extended, r.Format, func(yield func(key, value []byte) bool) {
		more := yield(r.Export.Pair())
		for _, row := range slices.Insert(rows, next, added...) {
			more = more && yield(row.Key, row.Value)
		}
	}))
	return extended.Bytes()
}
