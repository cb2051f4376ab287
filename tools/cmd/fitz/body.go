package main

import (
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"iter"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/alecthomas/kong"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/input"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
)

// bodyMax is the size of the largest body or value of a queue, stream, keyspace or call.
const bodyMax = fitz.DefaultBodyMax

var errTooLarge = errors.New("bytes fit")

// tooLarge is the error of data that exceeds its limit.
func tooLarge(what string, most int) error {
	if most == bodyMax {
		return usage("%s: at most %d %w; send anything larger with --attach", what, most, errTooLarge)
	}
	return usage("%s: at most %d %w", what, most, errTooLarge)
}

// textLimit is how long the text for so many bytes may be, with room for escapes, white space and UTF-16.
func textLimit(most int) int { return 8 * max(most, bounds.RecordValueMax) }

// bytesArg is an argument that need not be UTF-8. The parser would mend a string.
type bytesArg struct {
	value string
	given bool
}

// Decode is part of kong.MapperValue.
func (b *bytesArg) Decode(ctx *kong.DecodeContext) error {
	token, err := ctx.Scan.PopValue("text")
	b.value, b.given = fmt.Sprint(token.Value), true
	return err
}

// encoding is how keys, values and bodies are written. JSON has its own way.
type encoding struct {
	Hex    bool `xor:"encoding" help:"Keys, values and bodies are read and printed as hexadecimal digits."`
	Base64 bool `name:"base64" xor:"encoding" help:"Keys, values and bodies are read and printed in base64."`
}

func (e encoding) used() bool { return e.Hex || e.Base64 }

func (e encoding) encode(data []byte) string {
	switch {
	case e.Hex:
		return hex.EncodeToString(data)
	case e.Base64:
		return base64.StdEncoding.EncodeToString(data)
	}
	return string(data)
}

// decode returns the bytes that a text stands for, which may be at most so many. White space between digits means nothing.
func (e encoding) decode(what, text string, most int) (data []byte, err error) {
	switch {
	case e.Hex:
		data, err = hex.DecodeString(strings.Join(strings.Fields(text), ""))
	case e.Base64:
		data, err = base64.StdEncoding.DecodeString(strings.Join(strings.Fields(text), ""))
	default:
		data = []byte(text)
	}
	if len(data) > most {
		return nil, tooLarge(what, most)
	}
	if err != nil {
		return nil, usage("%s: %w", what, err)
	}
	return data, nil
}

// body returns the bytes of an argument, for - those of standard input.
func (a *app) body(what string, argument bytesArg, e encoding, most int) ([]byte, error) {
	if argument.value != "-" {
		return e.decode(what, argument.value, most)
	}
	limit := most
	if e.used() {
		limit = textLimit(most)
	}
	text, err := io.ReadAll(io.LimitReader(a.stdin, int64(limit)+1))
	if err != nil {
		return nil, err
	}
	if len(text) > limit {
		return nil, tooLarge(what, most)
	}
	if e.used() { // digits are text; any other body keeps every byte
		if text, err = input.Text(text); err != nil {
			return nil, usage("%s: %w", what, err)
		}
	}
	return e.decode(what, string(text), most)
}

// withBytes adds bytes to an object, as text where they are text.
func withBytes(object map[string]any, name string, data []byte) map[string]any {
	if utf8.Valid(data) {
		object[name] = string(data)
	} else {
		object[name+"_base64"] = data
	}
	return object
}

// output is how a command prints bodies.
type output struct {
	Encoding encoding `embed:""`
	Raw      bool     `help:"Print the bytes and nothing else: no route and no newline."`
}

// printer prints bodies. They pass unchanged; only a terminal gets control characters escaped.
type printer struct {
	*app
	output
	escaped bool
}

func (a *app) printer(o output) *printer {
	_, terminal := a.terminal()
	return &printer{a, o, terminal}
}

// unspaced is what stands between tabs and ends of lines, which a terminal may get.
var unspaced = regexp.MustCompile(`[^\t\n]+`)

// show prints a body behind a route, which may be empty; with --json under a name in an object.
func (p *printer) show(object map[string]any, name, route string, body []byte) error {
	if p.json {
		return p.printJSON(p.stdout, withBytes(object, name, body))
	}
	text, routed := p.Encoding.encode(body), route != "" && !p.Raw
	switch {
	case p.escaped && routed: // a further line could pretend to have another route
		text = display.Text(text)
	case p.escaped:
		text = unspaced.ReplaceAllStringFunc(text, display.Text)
	}
	if routed {
		text = display.Text(route) + " " + text
	}
	if !p.Raw {
		text += "\n"
	}
	_, err := io.WriteString(p.stdout, text)
	return err
}

// table prints a listing as it arrives: rows in pages below a head, or with --json objects.
type table struct {
	*app
	head  []string
	rows  [][]string
	begun bool // the head is printed
}

// tablePage is how many rows are aligned with each other.
const tablePage = 1000

func (a *app) table(head ...string) *table { return &table{app: a, head: head, rows: [][]string{head}} }

func (t *table) add(object any, cells ...any) error {
	if t.json {
		return t.printJSON(t.stdout, object)
	}
	row := make([]string, len(cells))
	for i, cell := range cells {
		row[i] = display.Text(fmt.Sprint(cell))
	}
	if t.rows = append(t.rows, row); len(t.rows) < tablePage {
		return nil
	}
	return t.end(nil)
}

// addNoted is add with a last column that appears only once a row has something in it.
func (t *table) addNoted(object any, title, note string, cells ...any) error {
	if note == "" {
		return t.add(object, cells...)
	}
	if len(t.head) == len(cells) && !t.json {
		t.head = append(t.head, title)
		if !t.begun {
			t.rows[0] = t.head
		}
	}
	return t.add(object, append(cells, note)...)
}

// end prints the rows that are left, unless the listing has failed.
func (t *table) end(err error) error {
	if err != nil || t.json || len(t.rows) == 0 {
		return err
	}
	for i, row := range t.rows {
		if len(row) < len(t.head) { // it has no note
			t.rows[i] = append(row, "-")
		}
	}
	lines := display.Table(t.rows)
	t.rows, t.begun = nil, true
	return t.print(strings.Join(lines, "\n"))
}

// printEither prints a line, or with --json an object.
func (a *app) printEither(object any, line string) error {
	if a.json {
		return a.printJSON(a.stdout, object)
	}
	return a.print(line)
}

// upTo calls take for so many items of a sequence, with 0 for all.
func upTo[T any](limit uint, items iter.Seq2[T, error], take func(T) error) error {
	taken := uint(0)
	for item, err := range items {
		if err == nil {
			err = take(item)
		}
		if taken++; err != nil || taken == limit {
			return err
		}
	}
	return nil
}
