//lint:file-ignore U1000 The generated calls use these, as far as the specification needs them.

// Package methods lets the conformance driver call the generated methods by name.
package methods

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"iter"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// Item is an item of a generated subscription in the form of a method's result, or a gap.
type Item struct {
	Values any
	Gap    *fitz.NoticeGap
}

// Items reads a generated subscription, and closes it at the end.
type Items = func(context.Context) iter.Seq2[Item, error]

// Subscribe opens a generated subscription.
type Subscribe func(ctx context.Context, c *fitz.Client, selector string, o *fitz.SubscribeOptions) (Items, error)

func shown[T any](all func(context.Context) iter.Seq2[T, error], show func(T) Item) Items {
	return func(ctx context.Context) iter.Seq2[Item, error] {
		return func(yield func(Item, error) bool) {
			all(ctx)(func(item T, err error) bool { return yield(show(item), err) })
		}
	}
}

// parser reads the values of the driver protocol, and keeps an error about one that has the wrong form.
type parser struct{ err error }

func parseAs[T any](p *parser, x any) T {
	value, ok := x.(T)
	if !ok {
		p.err = fmt.Errorf("want a %T, not %v", value, x)
	}
	return value
}

// scan reads a number or bool from its string.
func scan[T any](p *parser, x any) (value T) {
	if _, err := fmt.Sscan(parseAs[string](p, x), &value); err != nil {
		p.err = fmt.Errorf("%v: %w", x, err)
	}
	return value
}

// take removes an argument, and reports whether it was given and is not null.
func take(arguments map[string]json.RawMessage, name string) (json.RawMessage, bool) {
	x, given := arguments[name]
	delete(arguments, name)
	return x, given && string(x) != "null"
}

func decode[T any](p *parser, x json.RawMessage) (value T) {
	if err := json.Unmarshal(x, &value); err != nil {
		p.err = fmt.Errorf("%s: %w", x, err)
	}
	return value
}

// decodeNumber reads a whole number, which may also be a decimal string.
func decodeNumber[T any](p *parser, x json.RawMessage) T { return decode[T](p, bytes.Trim(x, `"`)) }

func parseStrings(p *parser, x any) []string {
	return convert(parseAs[[]any](p, x), func(one any) string { return parseAs[string](p, one) })
}

func parseMap(p *parser, x any) map[string]string {
	out := map[string]string{}
	for key, value := range parseAs[map[string]any](p, x) {
		out[key] = parseAs[string](p, value)
	}
	return out
}

// showMap returns a map that JSON does not write as null.
func showMap(entries map[string]string) map[string]string {
	if entries == nil {
		return map[string]string{}
	}
	return entries
}

func pointer[T any](value T) *T { return &value }

func convert[From, To any](items []From, one func(From) To) []To {
	out := []To{}
	for _, item := range items {
		out = append(out, one(item))
	}
	return out
}

func collect[T any](items iter.Seq2[T, error]) (all []T, _ error) {
	for item, err := range items {
		if err != nil {
			return nil, err
		}
		all = append(all, item)
	}
	return all, nil
}
