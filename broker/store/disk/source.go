package disk

import (
	"bytes"
	"cmp"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/fitzwire/fitz/internal/poison"
)

// source implements store.Source for what Pebble holds.
type source struct{ pebble.Reader }

func (s source) Get(key []byte) ([]byte, bool, error) {
	value, closer, err := s.Reader.Get(key)
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, false, nil
	} else if err != nil {
		return nil, false, readError(err)
	}
	stored := poison.Lend(value) // Pebble's bytes, valid until Close
	value = bytes.Clone(stored.Bytes)
	stored.End()
	return value, true, closer.Close()
}

func (s source) Scan(low, high []byte, reverse bool, yield func(key, value []byte) bool) error {
	it, err := s.scanner(low, high)
	if err != nil {
		return err
	}
	err = it.Scan(low, high, reverse, yield)
	return cmp.Or(err, it.Close())
}

// scanner implements overlay.Scanner.
type scanner struct{ it *pebble.Iterator }

func (s source) scanner(low, high []byte) (scanner, error) {
	it, err := s.NewIter(&pebble.IterOptions{LowerBound: low, UpperBound: high})
	return scanner{it}, readError(err)
}

func (s scanner) Scan(low, high []byte, reverse bool, yield func(key, value []byte) bool) (err error) {
	it := s.it
	it.SetBounds(low, high)
	first, next := it.First, it.Next
	if reverse {
		first, next = it.Last, it.Prev
	}
	for more := first(); more; more = next() {
		var value []byte
		if value, err = it.ValueAndErr(); err != nil || !poison.Yield(yield, it.Key(), value) {
			break
		}
	}
	return readError(cmp.Or(err, it.Error()))
}

func (s scanner) Close() error { return readError(s.it.Close()) }
