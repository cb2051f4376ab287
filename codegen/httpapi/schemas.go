package httpapi

import (
	"math"
	"strings"

	"github.com/fitzwire/fitz/internal/httpshape"
)

// schemas makes the JSON Schemas of requests or of replies.
type schemas struct {
	*API
	components object
	isRequest  bool
}

const (
	digitsPattern = "^[0-9]{1,20}$"
	uuidPattern   = "^[0-9a-fA-F]{32}$"
)

// forms describes the suffixes of bytes.
var forms = map[string]string{
	httpshape.Base64Suffix: "in base64", httpshape.JSONSuffix: "as a JSON value", httpshape.FileSuffix: "as a file",
}

// define names a schema, so that generated clients get a class for it.
func (s schemas) define(name string, schema object) object {
	s.components[name] = schema
	return ref(name)
}

// object leaves a reply open, because a later release may add members.
func (s schemas) object(name string, members []*Member) object {
	properties := object{}
	var required []string
	for _, m := range members {
		suffixes := m.Suffixes()
		for _, suffix := range suffixes {
			if !m.Fixed && (s.isRequest || suffix != httpshape.JSONSuffix) {
				properties[m.Name+suffix] = s.property(name, m, suffix)
			}
		}
		if m.Required && len(suffixes) == 1 {
			required = append(required, m.Name)
		}
	}
	schema := object{"type": "object", "properties": properties}
	if required != nil {
		schema["required"] = required
	}
	if !s.isRequest {
		return opened(schema)
	}
	schema["additionalProperties"] = false
	return schema
}

// opened lets an object have the members of a later release, in the one form that suits Java's libraries in
// openapi-generator 7.14. The default one ignores additionalProperties: true, so that is a schema. The library native
// then makes the class a HashMap, whose getters return null, unless the class has another parent.
func opened(schema object) object {
	schema["additionalProperties"] = object{"description": "A member that a later release has added."}
	if len(schema["properties"].(object)) > 0 {
		schema["allOf"] = []object{ref(parentName)}
	}
	return schema
}

const parentName = "OpenObject"

// parentSchema is the parent of opened objects. It allows any object, but without allOf it would get no class.
func parentSchema() object {
	return object{
		"type": "object", "allOf": []object{{"type": "object"}}, "x-parent": true,
		"description": "An object to which a later release may add members.",
	}
}

func (s schemas) property(owner string, m *Member, suffix string) object {
	schema, doc := s.value(owner+pascal(m.Name), m, suffix), s.describe(m, s.isRequest)
	switch {
	case suffix != "":
		doc = "In place of " + m.Name + ", " + forms[suffix] + "."
	case s.isRequest && m.Required && len(m.Suffixes()) > 1:
		doc += " It is required in exactly one of its forms."
	case !s.isRequest && m.Kind == httpshape.Enum && !m.Closed:
		doc += " It is " + m.typeName() + ", or a value that a later release has added."
	}
	schema["description"] = doc
	return schema
}

func (s schemas) value(name string, m *Member, suffix string) object {
	switch {
	case m.Kind == httpshape.Array:
		return s.limited(object{"type": "array", "items": s.value(name+"Item", m.Children[0], suffix)}, "maxItems", m)
	case m.Kind == httpshape.Attachment, suffix == httpshape.FileSuffix:
		return ref("StoredFile")
	case suffix == httpshape.JSONSuffix:
		return object{}
	case suffix == httpshape.Base64Suffix:
		return object{"type": "string", "format": "byte"}
	case m.Kind == httpshape.Object:
		return s.define(name, s.object(name, m.Children))
	case m.Kind == httpshape.Union:
		schema := s.object(name, m.Children)
		schema["minProperties"], schema["maxProperties"] = 1, 1
		return s.define(name, schema)
	case m.Kind == httpshape.Map:
		return s.limited(object{"type": "object", "additionalProperties": object{"type": "string"}}, "maxProperties", m)
	case m.Kind == httpshape.Bool, m.Kind == httpshape.Found:
		return object{"type": "boolean"}
	case m.Kind == httpshape.Real:
		return s.real(m)
	case m.Kind == httpshape.Integer:
		schema := object{"type": "integer", "format": "int32", "minimum": m.Min}
		if m.Max > math.MaxInt32 {
			schema["format"] = "int64"
		}
		return s.limited(schema, "maximum", m)
	}
	return s.text(m)
}

func (s schemas) real(m *Member) object {
	schema := object{"type": "number", "format": "double"}
	if s.isRequest && m.Least > -math.MaxFloat64 {
		schema["minimum"] = m.Least
	}
	if s.isRequest && m.Most < math.MaxFloat64 && m.Limit == "" {
		schema["maximum"] = m.Most
	}
	return s.limited(schema, "maximum", m)
}

// text is the schema of a member whose JSON type is string.
func (s schemas) text(m *Member) object {
	schema := object{"type": "string"}
	switch m.Kind {
	case httpshape.Long:
		schema["pattern"] = digitsPattern
		if m.Min < 0 {
			schema["pattern"] = "^-?" + digitsPattern[1:]
		}
	case httpshape.Duration:
		schema["pattern"] = `^([0-9]+(\.[0-9]+)?(ms|s|m|h|d))+$`
	case httpshape.Time:
		schema["format"] = "date-time"
	case httpshape.UUID:
		schema["pattern"] = uuidPattern
	case httpshape.Enum:
		if s.isRequest || m.Closed {
			schema["enum"] = m.childNames()
		}
	case httpshape.Route, httpshape.Selector:
		if scheme := s.Scheme(m.Scheme); scheme != nil && s.isRequest {
			segments := []string{"acme", "shop", "orders"}
			if scheme.Depth > 0 {
				segments = scheme.Segments
			}
			schema["examples"] = []string{m.Scheme + s.Routes.Separator + strings.Join(segments, s.Routes.SegmentSeparator)}
		}
	default:
		if !m.Cut {
			return s.limited(schema, "maxLength", m)
		}
	}
	return schema
}

// limited adds the upper limit of a request's member, unless an operator may raise it.
func (s schemas) limited(schema object, keyword string, m *Member) object {
	if b := s.Bound(m.Limit); s.isRequest && m.Max > 0 && (b == nil || !b.OperatorMayChange) {
		schema[keyword] = m.Max
	}
	return schema
}

func problemSchema() object {
	return opened(object{
		"type": "object", "required": []string{"title", "status", "code", "detail", "retryable", "outcome"},
		"properties": object{
			"title":     object{"type": "string", "description": "The name of the status."},
			"status":    object{"type": "integer", "description": "The HTTP status."},
			"code":      object{"type": "string", "description": "The SDKs' error code, such as kv.version_conflict."},
			"detail":    object{"type": "string", "description": "A message for people."},
			"member":    object{"type": "string", "description": "The member of the request that is at fault."},
			"retryable": object{"type": "boolean", "description": "Whether the same request may succeed later."},
			"outcome": object{
				"type": "string", "enum": []string{"rejected", "unknown"},
				"description": "With unknown, the request may have been applied.",
			},
		},
	})
}

func fileSchema() object {
	return opened(object{
		"type": "object", "required": []string{"id", "size"}, "description": "A large body, a large value or an attachment.",
		"properties": object{
			"id":   object{"type": "string", "pattern": uuidPattern},
			"size": object{"type": "string", "pattern": digitsPattern, "description": "In bytes."},
			"url":  object{"type": "string", "description": "Where to download it. A request ignores it."},
		},
	})
}
