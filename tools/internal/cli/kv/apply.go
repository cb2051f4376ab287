package kv

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/arg"
	"github.com/fitzwire/fitz/tools/internal/cli/payload"
)

// The operations of a transaction, as "kv apply" names them.
const (
	opPut      = "put"
	opInsert   = "insert"
	opDel      = "del"
	opDelRange = "del-range"
)

// operands are the words behind each operation.
var operands = map[string][]string{
	opPut: {"key", "value"}, opInsert: {"key", "value"}, opDel: {"key"}, opDelRange: {"start", "end"},
}

// operation is one line of an input. That of an empty line has no name.
type operation struct {
	line      int
	name, key string
	value     []byte // or the end of a range
	ttl       time.Duration

	singleQuoted bool // see payload.SplitWords
}

func (o operation) apply(ctx context.Context, tx *fitz.KVTransaction) error {
	switch o.name {
	case opInsert:
		return tx.InsertWithTTL(ctx, o.key, o.value, o.ttl)
	case opDel:
		return tx.Delete(ctx, o.key)
	case opDelRange:
		return tx.DeleteRange(ctx, o.key, string(o.value))
	}
	return tx.PutWithTTL(ctx, o.key, o.value, o.ttl)
}

// batch is the operations of one transaction. They are gathered before it begins, so that a slow input keeps no other writer waiting.
type batch struct {
	operations []operation
	bytes      int
}

// add reports whether an operation is still within the budget of a transaction (K-16).
func (b *batch) add(o operation) bool {
	if o.name == "" {
		return true
	}
	bytes := b.bytes + len(o.key) + len(o.value) + bounds.KVMutationOverhead
	if len(b.operations) == bounds.KVTxMutationsMax || bytes > bounds.KVTxBytesMax && len(b.operations) > 0 {
		return false
	}
	b.operations, b.bytes = append(b.operations, o), bytes
	return true
}

func (b *batch) commit(ctx context.Context, client *fitz.Client, route string) error {
	return client.KV().Update(ctx, route, nil, func(tx *fitz.KVTransaction) error {
		for _, o := range b.operations {
			switch err := o.apply(ctx, tx); {
			case errors.Is(err, fitz.ErrKVKeyExists):
				return fmt.Errorf("line %d: %w", o.line, err)
			case err != nil: // of this write or of one before it (K-32)
				return fmt.Errorf("up to line %d: %w", o.line, err)
			}
		}
		return nil
	})
}

// budget is what a transaction holds, in words.
var budget = fmt.Sprintf("%d operations or %d MiB", bounds.KVTxMutationsMax, bounds.KVTxBytesMax>>20)

type applyCmd struct {
	Route    string           `arg:"" help:"kv://realm/area/resource"`
	File     string           `arg:"" optional:"" default:"-" type:"file" completes:"files" help:"File with the operations, or - for standard input."`
	Encoding payload.Encoding `embed:""`
}

// Help is the long help text.
func (*applyCmd) Help() string {
	return `Each line is one of these, or is empty, or begins with #:

	put KEY VALUE [--ttl DURATION]
	insert KEY VALUE [--ttl DURATION]    fails if the key exists
	del KEY                              also succeeds when it is absent
	del-range START END                  removes the keys with START <= key < END

A word in double quotes has the escapes of Go, such as "two words\n" or "\xff". Single quotes are data, and cause a warning.
A TTL counts from the commit. The lines are read to their end and applied in one
transaction, which holds ` + budget + `. After a failure nothing is changed, unless the exit code is 75.`
}

// Run carries out the operations.
func (c *applyCmd) Run(a *cli.App) error {
	if err := arg.CheckRoute(&route.KV, c.Route); err != nil {
		return err
	}
	source, err := payload.Open(a, c.File)
	if err != nil {
		return err
	}
	defer func() { _ = source.Close() }() // it was only read
	return a.RunChange(func(ctx context.Context, client *fitz.Client) error {
		var b batch
		var quotes payload.QuoteWarning
		err := payload.ReadLines(ctx, source, payload.DocumentLines, c.parse, func(operations []operation) error {
			for _, o := range operations {
				quotes.Add(o.line, o.singleQuoted)
				if !b.add(o) {
					return cli.Usage("line %d: a transaction holds at most %s", o.line, budget)
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
		quotes.Print(a)
		if err := b.commit(ctx, client, c.Route); err != nil {
			return err
		}
		return a.PrintDone(map[string]any{"route": c.Route, "count": len(b.operations)})
	})
}

func (c *applyCmd) parse(number int, text string) (o operation, err error) {
	words, singleQuoted, err := payload.SplitWords(text)
	if err != nil || len(words) == 0 {
		return o, err
	}
	o = operation{line: number, name: strings.ToLower(words[0]), singleQuoted: singleQuoted}
	wanted, known := operands[o.name]
	if !known {
		return o, fmt.Errorf("%.40q is not one of put, insert, del and del-range", words[0])
	}
	if o.name == opPut || o.name == opInsert {
		if words, o.ttl, err = payload.CutTTL(words, 1+len(wanted)); err != nil {
			return o, err
		}
	}
	if len(words) != 1+len(wanted) {
		return o, fmt.Errorf("%s takes %s; a word with spaces needs double quotes", o.name, strings.Join(wanted, " and "))
	}
	if o.key, err = c.Encoding.Key(wanted[0], words[1]); err != nil || o.name == opDel {
		return o, err
	}
	if o.name != opDelRange {
		o.value, err = c.Encoding.Decode(wanted[1], words[2], payload.BodyMax)
		return o, err
	}
	if o.value, err = c.Encoding.Decode(wanted[1], words[2], bounds.KVKeyBytesMax); err == nil && o.key >= string(o.value) {
		err = errors.New("the range's start must be less than its end")
	}
	return o, err
}
