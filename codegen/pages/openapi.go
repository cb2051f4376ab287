package pages

import (
	"encoding/json"
	"fmt"
	"strconv"

	"github.com/fitzwire/fitz/codegen/model"
)

// openAPIPath is the description of the admin interface, below the output folder.
const openAPIPath = "docs/openapi.json"

// object is one JSON object; encoding/json writes its members in the order of their names.
type object = map[string]any

// bearer is the name of the way in which the admin token is shown.
const bearer = "adminToken"

// openAPI is the description in the form of OpenAPI 3.1, whose schemas are those of JSON Schema 2020-12 and whose descriptions are
// Markdown.
func (g pages) openAPI() object {
	paths := object{}
	for _, p := range g.Admin.Paths {
		method := "get"
		if p.Changes {
			method = "post"
		}
		paths[p.Path] = object{method: g.operation(p)}
	}
	schemas := object{}
	for _, t := range g.Admin.Types {
		schemas[t.Name] = adminSchema(t)
	}
	port := ""
	for _, l := range g.Broker.Listeners {
		if l.Transport == "admin" {
			port = l.Address
		}
	}
	return object{
		"openapi": "3.1.0",
		"info": object{
			"title": g.Admin.Title, "version": g.Version, "description": markdown(g.Admin.Doc),
			"license":            object{"name": "Apache 2.0", "identifier": "Apache-2.0"},
			"x-spec-fingerprint": fmt.Sprintf("%016x", g.Fingerprint),
		},
		"servers": []any{object{"url": "http://" + port, "description": "Where the admin listener is by default."}},
		"paths":   paths,
		"components": object{
			"schemas":         schemas,
			"securitySchemes": object{bearer: object{"type": "http", "scheme": "bearer", "description": "The admin token, where one is configured."}},
		},
	}
}

func (g pages) operation(p *model.AdminPath) object {
	responses := object{}
	for _, a := range p.Answers {
		responses[strconv.Itoa(a.Status)] = adminResponse(a)
	}
	op := object{"operationId": p.Name, "description": markdown(p.Doc), "responses": responses}
	op["security"] = []any{object{bearer: []any{}}, object{}} // without an admin token, none is asked for
	if p.Open {
		op["security"] = []any{}
	} else if p.Guarded {
		op["security"] = []any{object{bearer: []any{}}}
	}
	if p.Role != "" {
		op["x-least-role"] = p.Role
	}
	for _, a := range g.Admin.Refusals {
		if !p.Open || !a.Token {
			responses[strconv.Itoa(a.Status)] = adminResponse(a)
		}
	}
	if p.Body != "" {
		content := object{model.AdminMedia["binary"]: object{"schema": object{"type": "string"}}}
		op["requestBody"] = object{"required": true, "description": markdown(p.Body), "content": content}
	}
	var parameters []any
	for _, q := range p.Parameters {
		parameters = append(parameters, adminParameter(q))
		if q.OrBody {
			op["requestBody"] = parameterBody(q)
		}
	}
	if len(parameters) > 0 {
		op["parameters"] = parameters
	}
	return op
}

// adminParameter describes every type but u32 as a string, because clients that are generated from a released document
// pass strings.
func adminParameter(q *model.AdminParameter) object {
	schema := object{"type": "string"}
	example := any(q.Example)
	if q.Type == "u32" {
		schema = object{"type": "integer", "minimum": 1, "maximum": uint32(1<<32 - 1)}
		if q.Min != nil && q.Min.Value != nil {
			schema["minimum"] = q.Min.Value.Uint64()
		}
		example = json.Number(q.Example)
	}
	return object{"name": q.Name, "in": "query", "required": q.Required && !q.OrBody, "description": markdown(q.Doc), "schema": schema, "example": example}
}

// parameterBody describes a body that has a comma-separated parameter, which in JSON may be an array.
func parameterBody(q *model.AdminParameter) object {
	text := object{"type": "string"}
	with := func(schema object) object {
		return object{"schema": object{"type": "object", "properties": object{q.Name: schema}}}
	}
	return object{
		"required": false, "description": markdown("The parameter " + q.Name + ", if the URL does not have it."),
		"content": object{
			"application/json":                  with(object{"type": "array", "items": text}),
			"application/x-www-form-urlencoded": with(text),
		},
	}
}

func adminResponse(a *model.AdminAnswer) object {
	media, schema := "application/json", object{"$ref": "#/components/schemas/" + a.Type}
	if raw, ok := model.AdminMedia[a.Type]; ok {
		media, schema = raw, object{"type": "string"}
	}
	if media == "" {
		return object{"description": markdown(a.Doc)}
	}
	return object{"description": markdown(a.Doc), "content": object{media: object{"schema": schema, "example": a.Example}}}
}

func adminSchema(t *model.AdminType) object {
	properties := object{}
	required := []any{}
	for _, f := range t.Fields {
		schema := adminFieldSchema(f)
		schema["description"] = markdown(f.Doc)
		properties[f.Name] = schema
		if !f.Optional {
			required = append(required, f.Name)
		}
	}
	return object{"type": "object", "description": markdown(t.Doc), "properties": properties, "required": required, "additionalProperties": false}
}

func adminFieldSchema(f *model.AdminField) object {
	if f.Elem != "" {
		return object{"type": "array", "items": adminTypeSchema(f.Elem)}
	}
	schema := adminTypeSchema(f.Type)
	if len(f.Values) > 0 {
		schema["enum"] = f.Values
	}
	if f.Pattern != "" {
		schema["pattern"] = f.Pattern
	}
	return schema
}

func adminTypeSchema(name string) object {
	switch name {
	case "string":
		return object{"type": "string"}
	case "bool":
		return object{"type": "boolean"}
	case "u32":
		return object{"type": "integer", "minimum": 0, "maximum": uint32(1<<32 - 1)}
	case "u64":
		return object{"type": "integer", "minimum": 0}
	case "seconds":
		return object{"type": "number", "minimum": 0}
	}
	return object{"$ref": "#/components/schemas/" + name}
}
