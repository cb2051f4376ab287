package domain_test

import (
	"bytes"
	"testing"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Any comparable wire struct can stand for the stored fields of a row.
type someFields = wire.QueueDuplicate

func TestRowWithoutGeneratedFieldsIsUnchanged(t *testing.T) {
	for _, first := range []uint64{0, 1, 128, 1 << 14, 1 << 63} {
		row := store.AppendNumbers(nil, first, 0)
		fields, rest := domain.CutFields[someFields](domain.JoinFields(someFields{}, row))
		if fields != (someFields{}) || !bytes.Equal(rest, row) {
			t.Errorf("%x comes back as %+v and %x", row, fields, rest)
		}
	}
}

func TestGeneratedFieldsPrecedeTheirRow(t *testing.T) {
	want := someFields{Entry: 1, MessageID: 2}
	value := domain.JoinFields(want, []byte("row"))
	if string(value) != "\x80\x00\x0c\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x02row" {
		t.Errorf("the layout is %q", value)
	}
	if got, row := domain.CutFields[someFields](value); got != want || string(row) != "row" {
		t.Errorf("got %+v and %q", got, row)
	}
	for size := 2; size < len(value)-len("row"); size++ {
		if _, row := domain.CutFields[someFields](value[:size]); row != nil {
			t.Errorf("%d bytes leave the row %q", size, row)
		}
	}
	// A program that does not know a field must not drop it.
	if _, row := domain.CutFields[wire.QueueKeyLimitsRequest](value); row != nil {
		t.Errorf("unknown fields leave the row %q", row)
	}
}
