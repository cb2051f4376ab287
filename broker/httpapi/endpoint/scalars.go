package endpoint

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/internal/httpshape"
	"github.com/fitzwire/fitz/internal/input"
	"github.com/fitzwire/fitz/internal/strictjson"
)

// scalar reads a value that is one Go field.
func (p *parser) scalar(m *httpshape.Member, suffix string, value []byte, target reflect.Value) error {
	switch m.Kind {
	case httpshape.Bool:
		is, err := strictjson.Bool(value)
		target.SetBool(is != m.Negated)
		return err
	case httpshape.Integer, httpshape.Long:
		return p.number(m, string(bytes.Trim(value, `"`)), target)
	case httpshape.Real:
		return p.real(m, value, target)
	case httpshape.Bytes:
		data, err := parseBytes(m, suffix, value)
		if err != nil {
			return err
		}
		target.SetBytes(data)
		return p.checkSize(m, len(data))
	case httpshape.Time:
		return parseTime(value, target)
	case httpshape.Enum:
		return parseEnum(m, value, target)
	}
	text, err := strictjson.String(value)
	if err != nil {
		return err
	}
	switch m.Kind {
	case httpshape.Receipt:
		return parseReceipt(text, target)
	case httpshape.UUID:
		id, err := strictjson.UUID(text)
		target.Set(reflect.ValueOf(id))
		return err
	}
	target.SetString(text)
	if err := p.checkSize(m, len(text)); err != nil {
		return err
	}
	return checkGrammar(m, text)
}

// cutText reads a string that only informs people, such as a stack trace. Like the SDKs, it shortens the string and
// replaces half of a surrogate pair, because a rejection would keep the job from being settled.
func (p *parser) cutText(m *httpshape.Member, value []byte, target reflect.Value) error {
	var text string
	if json.Unmarshal(value, &text) != nil || value[0] != '"' {
		return errors.New("must be a string")
	}
	cut := codec.CutText
	if m.KeepsEnd {
		cut = codec.CutMiddle
	}
	target.SetString(cut(text, int(p.most(m))))
	return nil
}

// checkGrammar rejects an invalid route or selector before the broker does, so that the error names its member.
func checkGrammar(m *httpshape.Member, text string) (err error) {
	switch grammar := route.ByScheme[m.Scheme]; {
	case grammar == nil:
	case m.Kind == httpshape.Route:
		_, err = grammar.ParseRoute(text)
	default:
		_, err = grammar.ParseSelector(text)
	}
	return err
}

func (p *parser) number(m *httpshape.Member, digits string, target reflect.Value) error {
	most, bits := p.most(m), target.Type().Bits()
	var valid bool
	if target.CanInt() {
		n, err := strconv.ParseInt(digits, 10, bits)
		valid = err == nil && m.Min <= n && n <= int64(most)
		target.SetInt(n)
	} else {
		n, err := strconv.ParseUint(digits, 10, bits)
		valid = err == nil && uint64(m.Min) <= n && n <= most
		target.SetUint(n)
	}
	if !valid {
		return fmt.Errorf("must be a whole number from %d to %d%s", m.Min, most, httpshape.Cite(m.Limit))
	}
	return nil
}

func (p *parser) real(m *httpshape.Member, value []byte, target reflect.Value) error {
	v, err := strictjson.Real(value)
	if err != nil {
		return err
	}
	most := m.Most
	if m.Limit != "" {
		most = float64(p.most(m))
	}
	if v < m.Least || v > most {
		return fmt.Errorf("must be %s%s", httpshape.RealRange(m.Least, most), httpshape.Cite(m.Limit))
	}
	target.SetFloat(v)
	return nil
}

func parseBytes(m *httpshape.Member, suffix string, value []byte) ([]byte, error) {
	switch {
	case suffix == httpshape.JSONSuffix:
		return value, nil
	case suffix == "" && value[0] != '"':
		return nil, fmt.Errorf("must be a string; give other JSON under %s%s", m.Name, httpshape.JSONSuffix)
	}
	text, err := strictjson.String(value)
	if err != nil || suffix == "" {
		return []byte(text), err
	}
	data, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		return nil, fmt.Errorf("must be standard base64 with padding: %w", err)
	}
	return data, nil
}

func parseTime(value []byte, target reflect.Value) error {
	text, _ := strictjson.String(value) // any other value fails below
	at, err := time.Parse(time.RFC3339, strings.ToUpper(text))
	if err != nil || at.UnixMilli() < 0 {
		return errors.New(`must be a time from 1970 on in RFC 3339, such as "2030-01-31T09:00:00Z"`)
	}
	target.SetUint(uint64(at.UnixMilli()))
	return nil
}

func parseEnum(m *httpshape.Member, value []byte, target reflect.Value) error {
	text, _ := strictjson.String(value) // any other value fails below
	named, _, _ := findMember(m.Members, text)
	if named == nil {
		return fmt.Errorf("must be one of %s", strings.Join(keysOf(m.Members...), ", "))
	}
	target.SetUint(named.Number)
	return nil
}

// duration never rounds or clamps. It splits a duration that has a fraction between its two fields.
func (p *parser) duration(m *httpshape.Member, value []byte, owner reflect.Value) error {
	span := m.Span(p.most(m), uint64(p.limits.HTTPWaitMsMax))
	d, ok := parseDuration(value)
	ms := uint64(d.Milliseconds())
	if !ok || d%time.Millisecond != 0 || ms%span.Step != 0 || ms < span.Least || ms > span.Most {
		return fmt.Errorf(`must be a duration such as "10s", %v`, span)
	}
	whole, fraction := ms/m.Unit, ms%m.Unit
	if fraction > 0 {
		fieldToSet(owner, m.Fraction).SetUint(fraction)
	}
	if whole > 0 || fraction == 0 {
		fieldToSet(owner, m.Path).SetUint(whole)
	}
	return nil
}

// durationBytesMax is far above the longest sensible duration, and keeps long strings from the slower parser.
const durationBytesMax = 64

func parseDuration(value []byte) (_ time.Duration, ok bool) {
	text, err := strictjson.String(value)
	if err != nil || len(text) > durationBytesMax {
		return 0, false
	}
	d, err := time.ParseDuration(text)
	if err != nil {
		d, err = input.Duration(text) // it also knows days
	}
	return d, err == nil && d >= 0
}
