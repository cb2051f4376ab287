package contract

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"strconv"
	"strings"
	"unicode/utf8"

	"gopkg.in/yaml.v3"

	"github.com/fitzwire/fitz/internal/input"
)

// parseJSON returns the tree that the YAML parser would, with positions.
func parseJSON(text []byte) (*yaml.Node, error) {
	if !utf8.Valid(text) {
		return nil, errors.New("the JSON is not UTF-8")
	}
	if err := input.JSONSyntax(text); err != nil {
		return nil, err
	}
	p := jsonParser{text: text, decoder: json.NewDecoder(bytes.NewReader(text)), line: 1, column: 1}
	p.decoder.UseNumber()
	return p.value()
}

type jsonParser struct {
	text                 []byte
	decoder              *json.Decoder
	offset, line, column int
}

// advance moves the position to the start of the next token.
func (p *jsonParser) advance() {
	for end := int(p.decoder.InputOffset()); p.offset < end || strings.IndexByte(" \t\r\n,:", p.text[p.offset]) >= 0; p.offset++ {
		if c := p.text[p.offset]; c == '\n' {
			p.line, p.column = p.line+1, 1
		} else if utf8.RuneStart(c) {
			p.column++
		}
	}
}

func (p *jsonParser) value() (*yaml.Node, error) {
	p.advance()
	n := &yaml.Node{Kind: yaml.ScalarNode, Line: p.line, Column: p.column}
	token, err := p.decoder.Token()
	switch token := token.(type) {
	case nil:
		n.Tag, n.Value = tagNull, "null"
	case string:
		n.Tag, n.Value = tagString, token
		if strings.ContainsRune(token, utf8.RuneError) && hasLoneSurrogate(p.text[p.offset:p.decoder.InputOffset()]) {
			return nil, &surrogateError{n}
		}
	case bool:
		n.Tag, n.Value = tagBool, strconv.FormatBool(token)
	case json.Number:
		n.Tag, n.Value = tagInt, token.String()
		if strings.ContainsAny(n.Value, ".eE") {
			n.Tag = tagFloat
		}
	case json.Delim:
		n.Kind = yaml.SequenceNode
		if token == '{' {
			n.Kind = yaml.MappingNode
		}
		for p.decoder.More() {
			child, err := p.value()
			if err != nil {
				return nil, err
			}
			n.Content = append(n.Content, child)
		}
		_, err = p.decoder.Token()
	}
	return n, err
}

// surrogateError is a string that encoding/json would change, by reading half of a pair as U+FFFD.
type surrogateError struct{ at *yaml.Node }

func (*surrogateError) Error() string { return "the string has a lone surrogate" }

// hasLoneSurrogate checks the escapes of a valid JSON string.
func hasLoneSurrogate(quoted []byte) bool {
	open := false // whether the first half of a pair came last
	for i := 0; i < len(quoted); i++ {
		var unit uint64
		if quoted[i] == '\\' {
			i++
			if quoted[i] == 'u' {
				unit, _ = strconv.ParseUint(string(quoted[i+1:i+5]), 16, 16)
				i += 4
			}
		}
		if second := unit&0xfc00 == 0xdc00; second != open {
			return true
		}
		open = unit&0xfc00 == 0xd800
	}
	return false
}

// appendJSON writes a value as compact JSON, provided that its numbers are valid. It omits null
// fields, as writers do, and keeps the nulls of free JSON.
func appendJSON(out []byte, n *yaml.Node, t *Type) []byte {
	separate := func() {
		if last := out[len(out)-1]; last != '{' && last != '[' {
			out = append(out, ',')
		}
	}
	switch {
	case n.Kind == yaml.MappingNode:
		out = append(out, '{')
		if tag := get(n, t.Tag); t.Kind == Union && tag != nil {
			t = cmp.Or(t.Variant(tag.Value), t)
		}
		for key, value := range pairs(n) {
			if value.Tag != tagNull || t.Kind == JSON || t.Kind == Map {
				separate()
				out = appendJSON(append(appendJSONString(out, key.Value), ':'), value, t.inside(key.Value))
			}
		}
		return append(out, '}')
	case n.Kind == yaml.SequenceNode:
		out = append(out, '[')
		for _, item := range n.Content {
			separate()
			out = appendJSON(out, item, t.inside(""))
		}
		return append(out, ']')
	case isString(n):
		return appendJSONString(out, n.Value)
	case n.Tag == tagNull: // YAML also has ~
		return append(out, "null"...)
	}
	return append(out, strings.ToLower(n.Value)...) // YAML also has True
}

// inside returns the type of an item or of a named member. It has the empty kind if there is none.
func (t *Type) inside(name string) *Type {
	if t.Kind == JSON {
		return t
	}
	if f := t.Field(name); f != nil {
		return f.Type
	}
	return cmp.Or(t.Elem, &Type{})
}

func appendJSONString(out []byte, text string) []byte {
	b := bytes.NewBuffer(out)
	encoder := json.NewEncoder(b)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(text) // every string encodes
	return bytes.TrimSuffix(b.Bytes(), []byte("\n"))
}
