package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// The OpenAPI documents of the admin API and of the HTTP API.
const (
	adminDocument = "generated/docs/openapi.json"
	httpDocument  = "generated/go/endpoints/openapi.json"
)

// openAPI is the part of an OpenAPI document on which clients depend.
type openAPI struct {
	Paths      map[string]map[string]operation
	Components struct {
		Schemas   map[string]jsonSchema
		Responses map[string]payload
	}
}

type operation struct {
	OperationID string
	Tags        []string
	Parameters  []struct {
		Name, In string
		Required bool
		Schema   jsonSchema
	}
	RequestBody payload
	Responses   map[string]payload
}

// payload is a request's body, or a response.
type payload struct {
	Ref      string `json:"$ref"`
	Required bool
	Content  map[string]struct{ Schema jsonSchema }
}

// jsonSchema is a JSON schema, by keyword.
type jsonSchema = map[string]any

func readOpenAPI(file string) (doc openAPI, _ error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return doc, err
	}
	if err := json.Unmarshal(text, &doc); err != nil {
		return doc, fmt.Errorf("%s: %w", file, err)
	}
	return doc, nil
}

// adminRequests adds the values that the admin API accepts in parameters and bodies.
func (s *surface) adminRequests() error {
	doc, err := readOpenAPI(adminDocument)
	for path, methods := range doc.Paths {
		for method, o := range methods {
			err = errors.Join(err, s.request(doc, strings.ToUpper(method)+" "+path, o))
		}
	}
	return err
}

// httpAPI adds the HTTP API's routes, requests and responses, and the names that generated clients take from it.
func (s *surface) httpAPI() error {
	doc, err := readOpenAPI(httpDocument)
	for name := range doc.Components.Schemas {
		s.add("name", "", "http schema", name)
	}
	for name, response := range doc.Components.Responses {
		s.response(doc, "http response "+name, response)
	}
	for path, methods := range doc.Paths {
		for method, o := range methods {
			route, required := "http "+strings.ToUpper(method)+" "+path, []string{"requires"}
			for _, parameter := range o.Parameters {
				if parameter.Required {
					required = append(required, parameter.Name)
				}
			}
			if o.RequestBody.Required {
				required = append(required, "(body)")
			}
			s.add("route", strings.Join(required, " "), route)
			s.add("name", strings.Join(o.Tags, " ")+" "+o.OperationID, route)
			err = errors.Join(err, s.request(doc, route, o))
			for status, response := range o.Responses {
				s.response(doc, route+" "+status, response)
			}
		}
	}
	return err
}

// request adds a line for each parameter and each member of the body, with the constraints of its values.
func (s *surface) request(doc openAPI, route string, o operation) (err error) {
	add := func(name string, of jsonSchema) {
		detail, unknown := constraints(of)
		if unknown != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", name, unknown))
		}
		s.add("allows", detail, name)
	}
	for _, parameter := range o.Parameters {
		doc.walk(route+" "+parameter.In+" "+parameter.Name, parameter.Schema, nil, add)
	}
	for media, content := range o.RequestBody.Content {
		doc.walk(route+" "+media+" $", content.Schema, nil, add)
	}
	return err
}

// response adds the members of a response with their types and values, and says which are always present.
func (s *surface) response(doc openAPI, name string, response payload) {
	if response.Ref != "" {
		s.add("field", response.Ref, name)
	}
	for media, content := range response.Content {
		doc.walk(name+" "+media+" $", content.Schema, nil, func(name string, of jsonSchema) {
			s.add("field", strings.Join(slices.Concat(valuesOf(of["type"]), valuesOf(of["format"])), " "), name)
			for _, member := range valuesOf(of["required"]) {
				s.add("field", "required", name+"."+member)
			}
			if values := valuesOf(of["enum"]); len(values) > 0 {
				s.add("allows", "values enum="+strings.Join(values, "|"), name)
			} else if slices.Contains(valuesOf(of["type"]), "string") && of["pattern"] == nil {
				s.add("allows", "values", name) // so that an enumeration may become an open string
			}
		})
	}
}

// walk visits a schema and those inside it, each with its path. Alternatives have the same path.
func (doc openAPI) walk(path string, of jsonSchema, enclosing []string, visit func(path string, of jsonSchema)) {
	if ref, ok := of["$ref"].(string); ok {
		if !slices.Contains(enclosing, ref) {
			doc.walk(path, doc.Components.Schemas[strings.TrimPrefix(ref, "#/components/schemas/")], append(enclosing, ref), visit)
		}
		return
	}
	inner := func(suffix string, value any) {
		if child, ok := value.(jsonSchema); ok {
			doc.walk(path+suffix, child, enclosing, visit)
		}
	}
	if alternatives, ok := of["oneOf"].([]any); ok && of["type"] == nil {
		for _, one := range alternatives {
			inner("", one)
		}
		return
	}
	visit(path, of)
	inner("[]", of["items"])
	inner(".*", of["additionalProperties"])
	properties, _ := of["properties"].(map[string]any)
	for name, property := range properties {
		inner("."+name, property)
	}
}

// valuesOf returns a keyword's value, or the items of its list, as sorted strings.
func valuesOf(value any) (all []string) {
	switch v := value.(type) {
	case nil:
	case []any:
		for _, item := range v {
			all = append(all, valuesOf(item)...)
		}
	case float64:
		all = []string{strconv.FormatFloat(v, 'f', -1, 64)}
	default:
		all = []string{strings.ReplaceAll(fmt.Sprint(v), " ", `\x20`)}
	}
	slices.Sort(all)
	return all
}

// anyObject is the allOf that only gives generated classes a parent, and demands nothing.
var anyObject = []any{jsonSchema{"$ref": "#/components/schemas/OpenObject"}}

// constraints returns what a schema demands of a value, as in "values maxLength=64 type=string".
func constraints(of jsonSchema) (string, error) {
	all := []string{"values"}
	for _, keyword := range slices.Sorted(maps.Keys(of)) {
		switch keyword {
		case "description", "title", "example", "examples", "deprecated", "default", "properties", "items":
		case "additionalProperties":
			if of[keyword] == false {
				all = append(all, keyword+"=false")
			}
		case "allOf":
			if !reflect.DeepEqual(of[keyword], anyObject) {
				return "", errors.New("the guard cannot compare this allOf; add it to tools/cmd/sdkparity/openapi.go")
			}
		case "type", "format", "pattern", "enum", "required", "minimum", "maximum", "minLength", "maxLength",
			"minItems", "maxItems", "minProperties", "maxProperties":
			if values := valuesOf(of[keyword]); len(values) > 0 {
				all = append(all, keyword+"="+strings.Join(values, "|"))
			}
		default:
			if !strings.HasPrefix(keyword, "x-") {
				return "", fmt.Errorf("the guard cannot compare the keyword %s; add it to tools/cmd/sdkparity/openapi.go", keyword)
			}
		}
	}
	return strings.Join(all, " "), nil
}

// allowsAsMuch reports whether each value that meets the old constraints also meets the new ones.
func allowsAsMuch(old, new string) bool {
	recorded := map[string]string{}
	for _, constraint := range strings.Fields(old)[1:] {
		keyword, value, _ := strings.Cut(constraint, "=")
		recorded[keyword] = value
	}
	return !slices.ContainsFunc(strings.Fields(new)[1:], func(constraint string) bool {
		keyword, after, _ := strings.Cut(constraint, "=")
		before, existed := recorded[keyword]
		return !existed || !implies(keyword, before, after)
	})
}

// implies reports whether a keyword's new value allows all that its old value did.
func implies(keyword, before, after string) bool {
	oldLimit, _ := strconv.ParseFloat(before, 64) // only limits use these
	newLimit, _ := strconv.ParseFloat(after, 64)
	switch {
	case keyword == "type" || keyword == "enum":
		return subset(strings.Split(before, "|"), strings.Split(after, "|"))
	case keyword == "required":
		return subset(strings.Split(after, "|"), strings.Split(before, "|"))
	case strings.HasPrefix(keyword, "max"):
		return newLimit >= oldLimit
	case strings.HasPrefix(keyword, "min"):
		return newLimit <= oldLimit
	}
	return before == after
}
