package httpapi

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/internal/httpshape"
)

// object is one JSON object; encoding/json writes its members in the order of their names.
type object = map[string]any

// OpenAPI returns the API's description in OpenAPI 3.1. It gives each member one JSON type and no default, because
// client generators make awkward types of alternatives, and send defaults that conflict with other members.
func (api *API) OpenAPI() ([]byte, error) {
	components := object{"Problem": problemSchema(), "StoredFile": fileSchema(), parentName: parentSchema()}
	paths := object{"/v1/openapi.json": object{"get": object{
		"operationId": "openapi", "tags": []string{"meta"}, "summary": "Returns this document",
		"description": "Returns this document.",
		"responses":   responses(content("application/json", object{"type": "object"})),
	}}}
	for _, e := range api.Endpoints {
		paths["/v1/"+e.Name] = object{strings.ToLower(e.Method()): api.operation(e, components)}
	}
	text, err := json.MarshalIndent(object{
		"openapi": "3.1.0",
		"info": object{
			"title": api.Title + " HTTP API", "version": api.Version,
			"description": "A request may also have any number as a JSON number or a string, and null for an absent member.",
			"license":     object{"name": "Apache 2.0", "identifier": "Apache-2.0"},
		},
		"paths":    paths,
		"security": []object{{"bearer": []string{}}, {}},
		"components": object{
			"schemas": components,
			"securitySchemes": object{
				"bearer": object{"type": "http", "scheme": "bearer", "bearerFormat": "JWT"},
				"accessToken": object{
					"type": "apiKey", "in": "query", "name": "access_token",
					"description": "For an EventSource: a JWT that can only read, and expires within http_query_token_ms_max.",
				},
			},
			"responses": object{"Problem": object{
				"description": "The request failed.", "content": content("application/problem+json", ref("Problem")),
			}},
		},
	}, "", " ")
	return append(text, '\n'), err
}

func (api *API) operation(e *Endpoint, components object) object {
	name := pascal(e.Name)
	op := object{
		"operationId": e.Name[:1] + name[1:], "tags": []string{e.Domain.Name}, "summary": summary(e.Doc), "description": e.Doc,
	}
	in, out := schemas{api, components, true}, schemas{api, components, false}
	raw := content("application/octet-stream", object{"type": "string", "format": "binary"})
	switch e.Streams {
	case "events":
		op["tags"] = []string{"events"}
		op["responses"] = responses(content("text/event-stream", object{"type": "string"}))
		op["security"] = []object{{"bearer": []string{}}, {"accessToken": []string{}}, {}}
	case "download":
		op["responses"] = responses(raw)
	case "upload":
		op["requestBody"] = object{"required": true, "content": raw}
		op["responses"] = responses(content("application/json", ref("StoredFile")))
	default:
		request := in.define(name+"Request", in.object(name+"Request", e.Request))
		reply := out.define(name+"Reply", out.object(name+"Reply", e.Reply))
		op["requestBody"] = object{"required": true, "content": content("application/json", request)}
		op["responses"] = responses(content("application/json", reply))
	}
	if list := parameters(e, in); len(list) > 0 {
		op["parameters"] = list
	}
	return op
}

// summary returns the first clause of a description.
func summary(doc string) string {
	for _, end := range []string{". ", ", and ", ", which ", ", optionally "} {
		doc, _, _ = strings.Cut(doc, end)
	}
	return strings.TrimSuffix(doc, ".")
}

func parameters(e *Endpoint, in schemas) (list []object) {
	header := func(name, doc string) {
		list = append(list, object{"name": name, "in": "header", "description": doc, "schema": object{"type": "string"}})
	}
	if e.IdempotencyKey != "" {
		header("Idempotency-Key", "Sets the member "+e.IdempotencyKey+".")
	}
	if !e.InQuery() {
		return list
	}
	for _, m := range e.Request {
		list = append(list, object{
			"name": m.Name, "in": "query", "required": m.Required, "description": m.Doc, "schema": in.value("", m, ""),
		})
	}
	if slices.ContainsFunc(e.Request, func(m *Member) bool { return m.Name == "from" && m.Kind == httpshape.Long }) {
		header("Last-Event-ID", "Resumes after the event with this ID, in place of from.")
	}
	return list
}

func responses(success object) object {
	problem := object{"$ref": "#/components/responses/Problem"}
	return object{"200": object{"description": "Success.", "content": success}, "4XX": problem, "5XX": problem}
}

func content(media string, schema object) object { return object{media: object{"schema": schema}} }

func ref(name string) object { return object{"$ref": "#/components/schemas/" + name} }

func pascal(name string) (joined string) {
	for word := range strings.FieldsFuncSeq(name, func(r rune) bool { return r == '.' || r == '_' }) {
		joined += descriptor.Capital(word)
	}
	return joined
}
