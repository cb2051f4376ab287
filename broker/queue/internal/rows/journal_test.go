package rows_test

import (
	"reflect"
	"slices"
	"testing"

	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func TestJournalPageIsReadAsItWasWritten(t *testing.T) {
	notes := []rows.Note{
		{Kind: rows.Call, Step: []byte("a")},
		{Kind: rows.Call, Step: []byte("b"), Call: wire.QueueStepCallView{Follows: []byte("a"), Threaded: true}},
		{Kind: rows.Untaken, Step: []byte("größe")},
		{Kind: rows.WaitCall, Step: []byte("c"), Call: wire.QueueStepCallView{Follows: []byte("b"), FollowsWait: true, Late: 300}},
		{Kind: rows.Taken, Step: []byte("größe")},
	}
	page := rows.JournalPage{Path: "r/a/jobs", ID: 7, Number: 3}
	for _, n := range notes {
		page.Notes = page.Notes.With(n)
	}
	key := store.Split(page.Key(1))
	read, ok := rows.DecodeJournalPage(key, page.Notes)
	if !ok || !reflect.DeepEqual(read, page) || !reflect.DeepEqual(slices.Collect(read.Notes.All()), notes) {
		t.Errorf("got %+v, %t", read, ok)
	}

	for what, value := range map[string]string{
		"no note": "", "no name": "\x00", "an empty name": "\x00\x00", "a cut name": "\x00\x02a", "no UTF-8": "\x00\x01\xff",
		"an unknown bit": "\x80\x01a", "a mark with a call": "\x06\x01a", "no follows": "\x20\x01a", "no previous note": "\x40\x01a",
		"no late": "\x10\x01a", "too late": "\x10\x01a\xff\xff\xff\xff\xff\xff\xff\xff\x01",
	} {
		if _, ok := rows.DecodeJournalPage(key, []byte(value)); ok {
			t.Errorf("a page with %s is valid", what)
		}
	}
}
