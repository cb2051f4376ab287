package domain

import (
	"strings"

	"github.com/fitzwire/fitz/generated/go/pattern"
)

// Values is a State with one value for each route, up to a limit (invariant 13).
type Values[V any] struct {
	limitName string
	limit     int64
	byPath    map[string]V
}

// NewValues returns an empty table for that many routes. limitName is the limit's name in the spec.
func NewValues[V any](limitName string, limit int64) *Values[V] {
	return &Values[V]{limitName: limitName, limit: limit, byPath: map[string]V{}}
}

// Get returns a route's value, or the zero value if it has none.
func (t *Values[V]) Get(r pattern.Route) V { return t.byPath[r.Path()] }

// Put sets a route's value. It changes nothing and returns false if the route is new and the table is full.
func (t *Values[V]) Put(r pattern.Route, value V) bool {
	if _, known := t.byPath[r.Path()]; !known && int64(len(t.byPath)) >= t.limit {
		return false
	}
	t.byPath[strings.Clone(r.Path())] = value // every assignment stores the key, and r aliases the request
	return true
}

// Delete removes a route's value, if it has one.
func (t *Values[V]) Delete(r pattern.Route) { delete(t.byPath, r.Path()) }

// Usage is part of State.
func (t *Values[V]) Usage(use Use) { use(t.limitName, int64(len(t.byPath)), t.limit) }
