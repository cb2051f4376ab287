package contract

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/model"
)

// Pos is a file, line and column.
type Pos = model.Pos

// File is what a backend generates.
type File struct {
	Name    string // without a folder, such as shop.py
	Content []byte
}

// Contract is a checked contract file. Its lists are in the order of the file.
type Contract struct {
	Name        string // lower-case letters, digits, - and _, starting with a letter
	Description string
	Pos         Pos // of the name

	Types     []*Type     // the named types
	Entries   []*Entry    // by kind, in the order of the EntryKind constants
	Schedules []*Schedule // they have no handles
	Services  []*Service

	types   map[string]*Type
	entries map[string]*Entry
}

// Type returns the named type, or nil.
func (c *Contract) Type(name string) *Type { return c.types[name] }

// Entry returns the named entry, or nil. Names are unique across all kinds.
func (c *Contract) Entry(name string) *Entry { return c.entries[name] }

// Service returns the named service, or nil.
func (c *Contract) Service(name string) *Service {
	if i := slices.IndexFunc(c.Services, func(s *Service) bool { return s.Name == name }); i >= 0 {
		return c.Services[i]
	}
	return nil
}

// HasJSON reports whether a field holds free JSON, directly or in lists and maps.
func (c *Contract) HasJSON() bool {
	for _, t := range c.Types {
		for _, f := range t.Fields {
			for inner := f.Type; inner != nil; inner = inner.Elem {
				if inner.Kind == JSON {
					return true
				}
			}
		}
	}
	return false
}

// Kind is the shape of a type.
type Kind string

// The kinds of types. Exactly Object, Enum and Union have names.
const (
	String Kind = "string"
	Bool   Kind = "boolean"
	Number Kind = "number"
	Int32  Kind = "int32"
	Int64  Kind = "int64"
	Time   Kind = "date-time"
	Bytes  Kind = "base64"
	JSON   Kind = "free JSON" // any value; it may be null, except as a field
	List   Kind = "list"
	Map    Kind = "map" // with string keys
	Object Kind = "object"
	Enum   Kind = "enum"
	Union  Kind = "union"
)

// Type is a JSON type. Every use of a named type points to the same Type. A type contains itself
// only through a list or a map.
type Type struct {
	Kind        Kind
	Name        string // ASCII letters, digits and _, starting with a letter; empty unless named
	Description string // of a named type
	Pos         Pos    // of the name, or else of the schema

	Elem     *Type    // of a list or map
	Values   []Value  // of an enumeration; at least one
	Fields   []*Field // of an object, without the tag; there may be none
	Variants []*Type  // of a union; at least one, and each is an object

	// Tag is the JSON name of the const property. A union and each of its variants have it, and no
	// other type does. A variant may also be used alone, and then still has its tag in JSON.
	Tag      string
	TagXName string // the const property's x-name, or empty
	TagValue string // of a variant
	TagPos   Pos    // of a variant's const property
	Union    *Type  // the one union that a variant belongs to

	Open    bool    // x-open: the union reads an unknown tag as its Unknown variant
	Retired []Value // x-retired: an object's former fields, or a union's former tag values
}

// Named reports whether the type is declared under "types".
func (t *Type) Named() bool { return t.Name != "" }

// TagCodeName returns the name from which a backend makes the identifier of the tag.
func (t *Type) TagCodeName() string { return cmp.Or(t.TagXName, t.Tag) }

// Field returns an object's field by its JSON name, or nil.
func (t *Type) Field(name string) *Field {
	if i := slices.IndexFunc(t.Fields, func(f *Field) bool { return f.Name == name }); i >= 0 {
		return t.Fields[i]
	}
	return nil
}

// Variant returns a union's variant by its tag value, or nil.
func (t *Type) Variant(tag string) *Type {
	if i := slices.IndexFunc(t.Variants, func(v *Type) bool { return v.TagValue == tag }); i >= 0 {
		return t.Variants[i]
	}
	return nil
}

// HasValue reports whether an enumeration has the value.
func (t *Type) HasValue(text string) bool { return hasText(t.Values, text) }

// HasRetired reports whether x-retired lists the name.
func (t *Type) HasRetired(name string) bool { return hasText(t.Retired, name) }

// String describes the type in a message: "Mail", "list of int32".
func (t *Type) String() string {
	switch {
	case t.Named():
		return t.Name
	case t.Elem != nil:
		return string(t.Kind) + " of " + t.Elem.String()
	}
	return string(t.Kind)
}

// Value is a string of the file with its position. An enumeration's value is any text without
// control characters.
type Value struct {
	Text  string
	Pos   Pos
	XName string // of an enumeration's value, its entry in x-names, or empty
}

// CodeName returns the name from which a backend makes the identifier of an enumeration's value. It
// contains an ASCII letter or digit, and its first word may start with a digit.
func (v Value) CodeName() string { return cmp.Or(v.XName, v.Text) }

func hasText(values []Value, text string) bool {
	return slices.ContainsFunc(values, func(v Value) bool { return v.Text == text })
}

// Field is a property of an object.
type Field struct {
	Name        string // exact in JSON: any text without control characters
	XName       string // the property's x-name, or empty
	Description string
	Pos         Pos
	Type        *Type
	Required    bool
}

// CodeName returns the name from which a backend makes the field's identifier. It consists of ASCII
// letters, digits and _ - . @ $, and its first word starts with a letter.
func (f *Field) CodeName() string { return cmp.Or(f.XName, f.Name) }

// EntryKind is the section of the file that declares an entry.
type EntryKind string

// The kinds of entries.
const (
	Queue    EntryKind = "queues"
	Stream   EntryKind = "streams"
	Consumer EntryKind = "consumers"
	Key      EntryKind = "keys"
	Call     EntryKind = "calls"
	Notices  EntryKind = "notices"
)

// Scheme returns the scheme of the kind's routes.
func (k EntryKind) Scheme() string {
	switch k {
	case Queue, Consumer:
		return "queue"
	case Stream:
		return "stream"
	case Key:
		return "kv"
	case Call:
		return "rpc"
	}
	return "notice"
}

// Entry is a route with its types. It becomes a method that returns the SDK's typed handle.
type Entry struct {
	Kind        EntryKind
	Name        string // ASCII letters, digits, - and _, starting with a letter
	Description string
	Pos         Pos
	Route       Route

	// Payload is the type of the job, record, value, request or body. A consumer has its stream's.
	// Result is that of a call's response or a job's result; a queue or consumer may have none. Both
	// are named types.
	Payload, Result *Type

	// Policy is nil unless a queue or consumer declares one, and Retention unless a stream does. The
	// route's parameters are then all enumerations.
	Policy, Retention *Settings

	Of    *Entry // the stream that a consumer reads, with wildcards for its parameters
	Order string // a consumer's order as the spec names it, or empty for the default

	Endings *Entry // the stream that gets a queue's or consumer's endings, if the contract declares it

	awaited     bool // by a service
	getsEndings bool // from a queue of this contract
}

// HasWildcardHandle reports whether generated code also offers the entry with * for each parameter.
// Keys have no such handle, because all methods of theirs need an exact route.
func (e *Entry) HasWildcardHandle() bool { return len(e.Route.Parameters) > 0 && e.Kind != Key }

// Route is a route whose segments may be parameters. A consumer's has none.
type Route struct {
	Text       string // as written: queue://shop/mail/{region}
	Pos        Pos
	Scheme     string
	Segments   []Segment    // after ://
	Parameters []*Parameter // in the order of their segments
}

// Segment is either literal text or a parameter.
type Segment struct {
	Text      string
	Parameter *Parameter
}

// Parameter is a whole segment that the caller chooses.
type Parameter struct {
	Name string // ASCII letters, digits and _, starting with a letter
	Pos  Pos
	Enum *Type // nil for a free string; every value is a valid segment
}

// Fill returns the route with each parameter replaced by what value returns.
func (r Route) Fill(value func(*Parameter) string) string {
	parts := make([]string, len(r.Segments))
	for i, s := range r.Segments {
		parts[i] = s.Text
		if s.Parameter != nil {
			parts[i] = value(s.Parameter)
		}
	}
	return r.Scheme + "://" + strings.Join(parts, "/")
}

// Selector returns the route with * for each parameter.
func (r Route) Selector() string { return r.Fill(func(*Parameter) string { return "*" }) }

// Exact lists every route that the enumerations yield. It returns nil if a parameter is free.
func (r Route) Exact() []string {
	routes := []string{r.Scheme + ":/"}
	for _, s := range r.Segments {
		values := []Value{{Text: s.Text}}
		if s.Parameter != nil {
			if s.Parameter.Enum == nil {
				return nil
			}
			values = s.Parameter.Enum.Values
		}
		var longer []string
		for _, start := range routes {
			for _, v := range values {
				longer = append(longer, start+"/"+v.Text)
			}
		}
		routes = longer
	}
	return routes
}

// Settings is a declared policy or retention.
type Settings struct {
	Pos Pos

	// All has every setting that the contract owns, in the spec's order. One that the file omits is
	// zero, which resets it.
	All []Setting
}

// Get returns the value of a setting, or zero.
func (s *Settings) Get(name string) uint64 {
	if i := slices.IndexFunc(s.All, func(s Setting) bool { return s.Name == name }); i >= 0 {
		return s.All[i].Value
	}
	return 0
}

// Setting is one request field of queue.configure or stream.set_retention.
type Setting struct {
	Name  string // as in the spec: keep_dead
	Unit  string // as in the spec: ms, s, bytes, or empty for a count
	Value uint64 // in that unit, as on the wire; 1 for true
	Flag  bool   // whether it is true or false
	Route string // the value of endings, which has no number
	Given bool   // whether the file has it
	Pos   Pos
}

// Schedule sends a job to a queue at the times of a cron expression.
type Schedule struct {
	Name        string
	Description string
	Pos         Pos
	Route       Route  // without parameters
	Cron        string // valid; it may start with CRON_TZ=
	To          *Entry // a queue
	Queue       string // To's route with the schedule's parameters filled in

	// Job is compact JSON that is valid for To.Payload, with members in the order of the file.
	Job json.RawMessage
}

// Verb is what a service does with an entry.
type Verb string

// The verbs.
const (
	Sends     Verb = "sends"     // queues
	Awaits    Verb = "awaits"    // queues and consumers
	Consumes  Verb = "consumes"  // queues and consumers
	Manages   Verb = "manages"   // queues and consumers
	Appends   Verb = "appends"   // streams
	Reads     Verb = "reads"     // streams, keys and notices
	Writes    Verb = "writes"    // keys
	Calls     Verb = "calls"     // calls
	Serves    Verb = "serves"    // calls
	Publishes Verb = "publishes" // notices
)

// Service is a program of the application.
type Service struct {
	Name        string
	Description string
	Pos         Pos
	Uses        []Use
}

// Use is one entry in the list of one verb.
type Use struct {
	Verb  Verb
	Entry *Entry
	Pos   Pos
}
