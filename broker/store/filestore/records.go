package filestore

import (
	"bytes"
	"cmp"
	"slices"
)

// records finds the record of a name. It takes about 40 bytes for each, where a map would take up
// to twice as many, and it shrinks. IDs are hashes, so their first bits divide them evenly into
// short sorted lists. A pointer into it is valid until add or remove.
type records struct{ lists map[uint16][]record }

func listOf(name Name) uint16 { return uint16(name.ID[0])<<2 | uint16(name.ID[1]>>6) }

// Compare orders names.
func (n Name) Compare(other Name) int {
	return cmp.Or(bytes.Compare(n.ID[:], other.ID[:]), cmp.Compare(n.Family, other.Family))
}

func (all *records) search(name Name) (list []record, i int, found bool) {
	list = all.lists[listOf(name)]
	i, found = slices.BinarySearchFunc(list, name, func(r record, name Name) int { return r.name.Compare(name) })
	return list, i, found
}

// find returns the record of a name, or nil.
func (all *records) find(name Name) *record {
	if list, i, found := all.search(name); found {
		return &list[i]
	}
	return nil
}

// add adds the record of a name that has none.
func (all *records) add(r record) {
	if all.lists == nil {
		all.lists = map[uint16][]record{}
	}
	list, i, _ := all.search(r.name)
	if len(list) == cap(list) {
		list = resized(list)
	}
	all.lists[listOf(r.name)] = slices.Insert(list, i, r)
}

// remove removes the record of a name that has one.
func (all *records) remove(name Name) {
	list, i, _ := all.search(name)
	if list = slices.Delete(list, i, i+1); len(list) < cap(list)/2 {
		list = resized(list)
	}
	all.lists[listOf(name)] = list
}

// resized returns a copy with a little room. append would leave up to half of it unused.
func resized(list []record) []record {
	return append(make([]record, 0, len(list)+len(list)/8+1), list...)
}

// each yields all records, in no order.
func (all *records) each(yield func(*record) bool) {
	for _, list := range all.lists {
		for i := range list {
			if !yield(&list[i]) {
				return
			}
		}
	}
}
