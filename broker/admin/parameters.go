package admin

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/fitzwire/fitz/generated/go/admindispatch"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// parameters reads a query and keeps its first mistake. Once there is one, no result may be used. It implements
// admindispatch.Query.
type parameters struct {
	url.Values
	body  io.Reader // of a change
	wrong error
}

func queryOf(r *http.Request) *parameters { return &parameters{Values: r.URL.Query()} }

// strictQuery returns the parameters of a change. It rejects what it does not understand, because that part may be the
// one that limits the change, such as dry_run.
func strictQuery(r *http.Request) *parameters {
	query, err := url.ParseQuery(r.URL.RawQuery)
	for name, values := range query {
		if len(values) > 1 || !slices.Contains(settings.AdminPaths[r.URL.Path].Parameters, name) {
			err = fmt.Errorf("the parameter %q is unknown or given twice", name)
		}
	}
	q := &parameters{Values: query, body: r.Body}
	q.check("query", err)
	return q
}

// invalid returns the rejection of a parameter that is missing or wrong.
func invalid(name string, err error) error {
	return &rejection{http.StatusBadRequest, name + ".invalid", err}
}

func (q *parameters) check(name string, err error) {
	if err != nil && q.wrong == nil {
		q.wrong = invalid(name, err)
	}
}

// require notes a mistake unless the parameter is valid.
func (q *parameters) require(valid bool, name, form string) {
	if !valid {
		q.check(name, fmt.Errorf("%s must be %s", name, form))
	}
}

// Number returns a decimal parameter within a range.
func (q *parameters) Number(name string, least, most uint64) uint64 {
	n, err := strconv.ParseUint(q.Get(name), 10, 64)
	form := fmt.Sprintf("a number from %d to %d", least, most)
	switch {
	case least == 0 && most == math.MaxUint64:
		form = "a number"
	case least == 1 && most == math.MaxUint32:
		form = "a number, at least 1"
	}
	q.require(err == nil && least <= n && n <= most, name, form)
	return n
}

// positive returns a parameter that is a number from 1 on.
func (q *parameters) positive(name string) uint32 { return uint32(q.Number(name, 1, math.MaxUint32)) }

// Flag returns a parameter that is true or false, or false if it is absent.
func (q *parameters) Flag(name string) bool {
	q.require(!q.Has(name) || q.Get(name) == "true" || q.Get(name) == "false", name, "true or false")
	return q.Get(name) == "true"
}

// number returns a decimal parameter, or absent.
func (q *parameters) number(name string, absent uint64) uint64 {
	if !q.Has(name) {
		return absent
	}
	return q.Number(name, 0, math.MaxUint64)
}

func (q *parameters) sessionID(name string) uint64 {
	n, err := strconv.ParseUint(q.Get(name), 16, 64)
	q.require(err == nil && len(q.Get(name)) == 16, name, "a session ID of 16 hexadecimal digits")
	return n
}

func (q *parameters) base64(name string) []byte {
	value, err := base64.StdEncoding.DecodeString(q.Get(name))
	q.require(err == nil, name, "base64")
	return value
}

// maxBytes returns how much of each body or value is wanted.
func (q *parameters) maxBytes() int {
	if !q.Has("max_bytes") {
		return math.MaxInt32
	}
	return int(min(q.positive("max_bytes"), math.MaxInt32))
}

// Route returns a parameter that is a route.
func (q *parameters) Route(name string, g *pattern.Grammar) pattern.Route {
	r, err := g.ParseRoute(q.Get(name))
	q.check(name, err)
	return r
}

// Selector returns a parameter that is a selector.
func (q *parameters) Selector(name string, g *pattern.Grammar) pattern.Selector {
	sel, err := g.ParseSelector(q.Get(name))
	q.check(name, err)
	return sel
}

// Text returns a parameter that is UTF-8. With a limit above 0 it must not be empty, because an empty name must not
// widen a change to the whole queue.
func (q *parameters) Text(name string, limit int) string {
	text := q.Get(name)
	if limit > 0 {
		q.require(text != "" && len(text) <= limit && utf8.ValidString(text), name, fmt.Sprintf("1 to %d bytes of UTF-8", limit))
	}
	q.require(utf8.ValidString(text), name, "UTF-8")
	return text
}

// OneOf returns a parameter that is one of at least two values, or empty.
func (q *parameters) OneOf(name string, values ...string) string {
	text, last := q.Get(name), len(values)-1
	q.require(text == "" || slices.Contains(values, text), name, strings.Join(values[:last], ", ")+" or "+values[last])
	return text
}

// IDs returns a parameter that is comma-separated numbers, or all. An optional one can be none, and is all by default.
func (q *parameters) IDs(name string, optional bool) (ids admindispatch.IDs) {
	list, form := q.Get(name), "comma-separated numbers, or all"
	if optional {
		list, form = cmp.Or(list, "all"), "comma-separated numbers, all or none"
	}
	if list == "all" || optional && list == "none" {
		return admindispatch.IDs{All: list == "all"}
	}
	ids.Listed = map[uint64]bool{}
	for text := range strings.SplitSeq(list, ",") {
		id, err := strconv.ParseUint(text, 10, 64)
		q.require(err == nil, name, form)
		ids.Listed[id] = true
	}
	return ids
}

// Body returns the body of a change. Unlike a parameter it is never logged, so it can be a user's content.
func (q *parameters) Body(limit int, limitName string) []byte {
	value, err := io.ReadAll(io.LimitReader(q.body, int64(limit)+1))
	q.check("body", err)
	q.require(len(value) <= limit, "body", fmt.Sprintf("at most %d bytes (%s)", limit, limitName))
	return value
}
