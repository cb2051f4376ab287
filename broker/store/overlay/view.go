package overlay

import (
	"bytes"
	"cmp"

	"github.com/fitzwire/fitz/broker/store"
)

// view is one moment of the overlay. It fits every moment of the tables until its active generation is frozen: before
// that, the tables only get changes of the frozen layer, which hides them.
type view struct{ active, frozen layer }

func (o *Overlay) view() view {
	now := o.generations.Load()
	return view{now.active.view(), now.frozen}
}

func (v view) lookup(key []byte) (op store.Op, changed bool) {
	if op, changed = v.active.lookup(key); changed {
		return op, true
	}
	return v.frozen.lookup(key)
}

// afterAllKeys stands for a scan without an upper bound. No table has this byte.
var afterAllKeys = []byte{0xff}

func (v view) scan(tables Scanner, s span, reverse bool, yield func(key, value []byte) bool) error {
	if s.high == nil {
		s.high = afterAllKeys
	}
	return v.active.over(v.frozen.over(tables.Scan))(s.low, s.high, reverse, yield)
}

// result returns what a Get finds after an operation. The value is a copy, which keeps no chunk in memory.
func result(op store.Op) (value []byte, found bool, err error) {
	return bytes.Clone(op.Value), op.Verb == store.Set, nil
}

// Get implements store.Source.
func (o *Overlay) Get(key []byte) (value []byte, found bool, err error) {
	now := o.generations.Load()
	if op, changed := now.active.lookup(key); changed {
		return result(op)
	}
	if op, changed := now.frozen.lookup(key); changed {
		return result(op)
	}
	return o.options.Tables.Get(key)
}

// Scan implements store.Source.
func (o *Overlay) Scan(low, high []byte, reverse bool, yield func(key, value []byte) bool) error {
	for {
		v := o.view()
		tables, err := o.options.Tables.Scanner(low, high)
		if err != nil {
			return err
		}
		if o.active() == v.active.generation {
			err = v.scan(tables, span{low, high}, reverse, yield)
			return cmp.Or(err, tables.Close())
		}
		if err := tables.Close(); err != nil { // they may be newer than the view
			return err
		}
	}
}
