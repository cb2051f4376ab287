package admin

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"math"
	"net/url"
	"strconv"

	"github.com/fitzwire/fitz/generated/go/pattern"
)

// parameters reads a query and keeps its first mistake. Once there is one, no result may be used.
type parameters struct {
	url.Values
	wrong *mistake
}

func (q *parameters) check(name string, err error) {
	if err != nil && q.wrong == nil {
		q.wrong = &mistake{name, err}
	}
}

// require notes a mistake unless the parameter is valid.
func (q *parameters) require(valid bool, name, form string) {
	if !valid {
		q.check(name, fmt.Errorf("%s must be %s", name, form))
	}
}

func (q *parameters) positive(name string) uint32 {
	n, wrong := positive(q.Values, name)
	q.wrong = cmp.Or(q.wrong, wrong)
	return n
}

// flag returns a parameter that is true or false, or false if it is absent.
func (q *parameters) flag(name string) bool {
	q.require(!q.Has(name) || q.Get(name) == "true" || q.Get(name) == "false", name, "true or false")
	return q.Get(name) == "true"
}

// number returns a decimal parameter, or absent.
func (q *parameters) number(name string, absent uint64) uint64 {
	if !q.Has(name) {
		return absent
	}
	n, err := strconv.ParseUint(q.Get(name), 10, 64)
	q.require(err == nil, name, "a number")
	return n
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

func (q *parameters) route(name string, g *pattern.Grammar) pattern.Route {
	r, err := g.ParseRoute(q.Get(name))
	q.check(name, err)
	return r
}

func (q *parameters) selector(name string, g *pattern.Grammar) pattern.Selector {
	sel, err := g.ParseSelector(q.Get(name))
	q.check(name, err)
	return sel
}
