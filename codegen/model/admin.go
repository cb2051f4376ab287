package model

import "slices"

// Admin is the admin interface of the broker.
type Admin struct {
	Pos      Pos
	Title    string
	Doc      string
	Paths    []*AdminPath
	Refusals []*AdminAnswer // of every path, before it is looked at
	Types    []*AdminType
}

// AdminPath is one path of the admin listener.
type AdminPath struct {
	Named
	Path       string
	Open       bool   // it needs no admin token
	Guarded    bool   // it needs the admin token also where none is configured
	Changes    bool   // it answers POST instead of GET
	Body       string // describes the bytes of the request's body; empty if it has none
	Role       string // the least one of AdminRoles that may ask; empty if it is open
	Scoped     bool   // without a parameter family, it shows a token for one family only that family
	Audit      string // none, read, or the effect of a change; "" if the specification does not say
	Tenant     string // the parameter that names the family, "" for family
	BodyBound  string // the limit of that body, for a path with a handler
	Handler    string // the domain whose generated interface serves it; empty if it is parsed by hand
	LargeItems bool   // a listed item may have a body that is too large for memory
	Parameters []*AdminParameter
	Answers    []*AdminAnswer
}

// AdminRoles are the roles of admin tokens. Each includes those before it.
var AdminRoles = []string{"metrics", "viewer", "operator", "admin"}

// DefaultRole returns the least role of a path that names none. Content and changes need an
// operator within a family, and otherwise an admin.
func (p *AdminPath) DefaultRole() string {
	switch {
	case p.Open:
		return ""
	case !p.Guarded && !p.Changes:
		return "viewer"
	case slices.ContainsFunc(p.Parameters, func(q *AdminParameter) bool { return q.Name == "family" && q.Required }):
		return "operator"
	}
	return "admin"
}

// AdminParameter is one parameter of the query.
type AdminParameter struct {
	Named
	Included
	Type     string // string, bool, u32, u64, route, selector or ids
	Required bool
	OrBody   bool // the request's body may have it instead
	Example  string
	Min, Max *Number  // of a number
	Bound    string   // the limit of a string's bytes
	Values   []string // the only values of a string
}

// Included names the origin of a parameter or member that comes from a field set. Field is empty in an include
// that is not expanded yet.
type Included struct{ Set, Field string }

// AdminMedia are the types of answers that are no JSON, with their media types. An empty answer has none.
var AdminMedia = map[string]string{
	"text": "text/plain", "binary": "application/octet-stream", "empty": "",
	"html": "text/html", "javascript": "text/javascript", "css": "text/css", "svg": "image/svg+xml",
}

// AdminAnswer is one answer. Its type is one of AdminMedia or the name of a type.
type AdminAnswer struct {
	Pos     Pos
	Status  int
	Token   bool // open paths do not answer it
	Type    string
	Doc     string
	Example any // as encoding/json decodes it, numbers as json.Number
}

// AdminType is one JSON object.
type AdminType struct {
	Named
	Fields []*AdminField
}

// AdminField is one member of an object. Elem is the type of the members of a list, empty when it is none.
type AdminField struct {
	Named
	Included
	Type     string
	Elem     string
	Optional bool
	Values   []string
	Pattern  string
}

// AdminScalars are the types of fields that are no objects.
var AdminScalars = []string{"string", "bool", "u32", "u64", "seconds"}

// Type returns the type of that name, nil when there is none.
func (a *Admin) Type(name string) *AdminType {
	for _, t := range a.Types {
		if t.Name == name {
			return t
		}
	}
	return nil
}
