package admin

import (
	"encoding/base64"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// parameters reads a query and keeps its first mistake. Once there is one, no result may be used.
type parameters struct {
	url.Values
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
	q := &parameters{Values: query}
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

// positive returns a parameter that is a number from 1 on.
func (q *parameters) positive(name string) uint32 {
	n, err := strconv.ParseUint(q.Get(name), 10, 32)
	q.require(err == nil && n > 0, name, "a number, at least 1")
	return uint32(n)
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
