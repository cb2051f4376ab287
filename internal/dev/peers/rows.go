package main

import (
	"cmp"
	"slices"
)

// A claim is what the page says about a row. notes.md has the rest.
type claim struct {
	Name      string
	Work      string
	Peer      string
	Operation string  // what is counted, in the singular
	Timed     bool    // the figure is the median time of an operation, not a rate
	Tail      bool    `json:",omitempty"` // that time is the 99th percentile
	CPU       bool    `json:",omitempty"` // that time is the server's CPU time for an operation
	Durable   bool    `json:",omitempty"` // the load writes to disk, so a round lasts at least durableRound
	Load      float64 `json:",omitempty"` // operations a second that each round should reach; the report says if one does not
	NoRelease string  `json:",omitempty"` // why the last release's broker cannot serve the load
}

// A row is one comparison.
type row struct {
	claim
	ours, peer setup
	sameAs     string // an earlier row with the same load on Fitz, which is measured once for both
	sdk        bool   // the client is a part of what is compared, so it is profiled too
}

func allRows() []row {
	rows := slices.Concat(leaseRows(), besideRows(), noticeRows(), rpcRows(), kvRows(), watchRows(), storeRows(), queueRows(),
		jobsRows(), flowRows(), []row{stepsRow()}, restateRows(), streamRows(), consumerRows(), commitRows(), sustainedRows(),
		bodyRows(), fileRows(), clusterRows(), conditionRows(), procsRows(), sdkRows(), libraryRows(), httpRows())
	for i, r := range rows {
		if r.sameAs != "" {
			rows[i].inherit(rows[slices.IndexFunc(rows, func(first row) bool { return first.Name == r.sameAs })])
		}
	}
	return rows
}

// inherit takes the Fitz side of another row, and its description.
func (r *row) inherit(from row) {
	r.ours, r.sdk = from.ours, from.sdk
	r.Work, r.Operation = cmp.Or(r.Work, from.Work), from.Operation
	r.Timed, r.Tail = r.Timed || from.Timed, from.Tail
	r.Durable, r.NoRelease = from.Durable, from.NoRelease
}

// groups returns the chosen rows. The rows of a group share their Fitz side.
func groups(rows []row, chosen map[string]bool) (all [][]row) {
	index := map[string]int{}
	for _, r := range rows {
		if !chosen[r.Name] {
			continue
		}
		first := cmp.Or(r.sameAs, r.Name)
		if _, ok := index[first]; !ok {
			index[first] = len(all)
			all = append(all, nil)
		}
		all[index[first]] = append(all[index[first]], r)
	}
	return all
}
