// Package asyncapi describes a contract as an AsyncAPI 3 document.
package asyncapi

import (
	"strings"

	"github.com/fitzwire/fitz/codegen/contract"
)

// object is a JSON object. Its keys are written in sorted order, so the document is stable.
type object map[string]any

// described adds a description, unless it is empty.
func (o object) described(text string) object {
	if text != "" {
		o["description"] = text
	}
	return o
}

// named adds a property's name in code, unless it is empty.
func (o object) named(name string) object {
	if name != "" {
		o["x-name"] = name
	}
	return o
}

func reference(path string) object { return object{"$ref": "#/" + path} }

// Document returns the document of a contract. Each entry is a channel, and each use of one by a
// service or a schedule is an operation. Names that are added here contain a dot, which the
// contract's names cannot, so they never collide.
func Document(c *contract.Contract, version string) map[string]any {
	d := newDocument()
	for _, t := range c.Types {
		d.addType(t)
	}
	for _, e := range c.Entries {
		d.addChannel(e)
		if e.Result != nil {
			d.addReplyChannel(e)
		}
	}
	for _, s := range c.Services {
		d.addService(s)
	}
	for _, s := range c.Schedules {
		d.operations["schedules."+s.Name] = object{
			"action": "send", "channel": d.addChannel(s.To),
			// The job is a string, because parsers would follow a "$ref" in it to a file or a URL.
			"x-fitz-schedule": object{"route": s.Route.Text, "cron": s.Cron, "queue": s.Queue, "job": string(s.Job)},
		}.described(s.Description)
	}
	return d.root(object{"title": c.Name, "version": version}.described(c.Description))
}

// ServiceDocument returns the document of one service, which is an application in AsyncAPI's sense.
// It has the service's operations, and only the channels and schemas that they use.
func ServiceDocument(s *contract.Service, version string) map[string]any {
	d := newDocument()
	d.addService(s)
	return d.root(object{"title": s.Name, "version": version}.described(s.Description))
}

// document collects the parts of a document. Adding a part also adds what it refers to.
type document struct{ schemas, channels, operations object }

func newDocument() document { return document{object{}, object{}, object{}} }

func (d document) root(info object) object {
	return object{
		"asyncapi": "3.0.0", "info": info, "defaultContentType": "application/json",
		"channels": d.channels, "operations": d.operations, "components": object{"schemas": d.schemas},
	}
}

func (d document) addService(s *contract.Service) {
	for _, use := range s.Uses {
		o := d.operation(use.Verb, use.Entry)
		o["tags"] = []object{object{"name": s.Name}.described(s.Description)}
		d.operations[s.Name+"."+string(use.Verb)+"."+use.Entry.Name] = o
	}
}

func (d document) addType(t *contract.Type) {
	if t == nil || d.schemas[t.Name] != nil {
		return
	}
	if t.Named() {
		d.schemas[t.Name] = definition(t).described(t.Description)
	}
	d.addType(t.Elem)
	for _, f := range t.Fields {
		d.addType(f.Type)
	}
	for _, variant := range t.Variants {
		d.addType(variant)
	}
}

// addChannel adds an entry's channel, and returns a reference to it.
func (d document) addChannel(e *contract.Entry) object {
	d.addType(e.Payload)
	d.channels[e.Name] = channel(e)
	return reference("channels/" + e.Name)
}

// addReplyChannel is addChannel for an entry's result, which returns to whoever asks and has no address.
func (d document) addReplyChannel(e *contract.Entry) object {
	name := e.Name + ".reply"
	d.addType(e.Result)
	d.channels[name] = object{"address": nil, "messages": messages(e.Result)}
	return reference("channels/" + name)
}

// addressEscapes percent-encodes what would start a query or a fragment, which an address must not
// have. It encodes the percent sign too, so that different routes have different addresses.
var addressEscapes = strings.NewReplacer("?", "%3F", "#", "%23", "%", "%25")

func channel(e *contract.Entry) object {
	address := addressEscapes.Replace(e.Route.Text)
	o := object{"address": address, "messages": messages(e.Payload), "x-fitz-kind": e.Kind}
	if address != e.Route.Text {
		o["x-fitz-route"] = e.Route.Text
	}
	if e.Of != nil {
		o["x-fitz-stream"] = e.Of.Name
	}
	parameters := object{}
	for _, p := range e.Route.Parameters {
		parameter := object{}
		if p.Enum != nil {
			parameter = object{"enum": texts(p.Enum.Values)}.described(p.Enum.Description)
		}
		parameters[p.Name] = parameter
	}
	if len(parameters) > 0 {
		o["parameters"] = parameters
	}
	return o.described(e.Description)
}

func messages(t *contract.Type) object {
	return object{t.Name: object{"name": t.Name, "payload": schema(t)}}
}

// operation returns what a service does with an entry, from the view of that service.
func (d document) operation(verb contract.Verb, e *contract.Entry) object {
	if verb == contract.Awaits && e.Result != nil {
		return object{"action": "receive", "channel": d.addReplyChannel(e)}
	}
	o := object{"action": "send", "channel": d.addChannel(e)}
	switch verb {
	case contract.Awaits:
		o["action"], o["messages"] = "receive", []object{} // it learns only how the job ended
	case contract.Manages:
		if e.Kind == contract.Consumer {
			o["messages"] = []object{} // its jobs come from the stream, so the service replaces none
		}
		return o
	case contract.Sends: // only a service that awaits gets the result
		return o
	case contract.Consumes, contract.Reads, contract.Serves:
		o["action"] = "receive"
	}
	if e.Result != nil {
		o["reply"] = object{"channel": d.addReplyChannel(e)}
	}
	return o
}

// schema returns a reference to a named type, or the definition of another.
func schema(t *contract.Type) object {
	if t.Named() {
		return reference("components/schemas/" + t.Name)
	}
	return definition(t)
}

func definition(t *contract.Type) object {
	var o object
	switch t.Kind {
	case contract.Int32, contract.Int64:
		return object{"type": "integer", "format": t.Kind}
	case contract.Time:
		return object{"type": "string", "format": "date-time"}
	case contract.Bytes:
		return object{"type": "string", "format": "byte", "contentEncoding": "base64"}
	case contract.JSON: // a schema without a type takes any value
		return object{"x-json": true}
	case contract.List:
		return object{"type": "array", "items": schema(t.Elem)}
	case contract.Map:
		return object{"type": "object", "additionalProperties": schema(t.Elem)}
	case contract.Enum:
		return enumDefinition(t)
	case contract.Object:
		o = objectDefinition(t)
	case contract.Union:
		o = unionDefinition(t)
	default:
		return object{"type": t.Kind}
	}
	if len(t.Retired) > 0 {
		o["x-retired"] = texts(t.Retired)
	}
	return o
}

func enumDefinition(t *contract.Type) object {
	o, names := object{"type": "string", "enum": texts(t.Values)}, []object{}
	for _, v := range t.Values {
		if v.XName != "" { // a list, because parsers would take the key "$ref" for a reference
			names = append(names, object{"value": v.Text, "name": v.XName})
		}
	}
	if len(names) > 0 {
		o["x-fitz-names"] = names
	}
	return o
}

func objectDefinition(t *contract.Type) object {
	properties := object{}
	var required []string
	if t.Tag != "" {
		properties[t.Tag], required = object{"type": "string", "const": t.TagValue}.named(t.TagXName), []string{t.Tag}
	}
	for _, f := range t.Fields {
		property := schema(f.Type)
		if f.Type.Named() && f.Description+f.XName != "" { // AsyncAPI ignores the siblings of a $ref
			property = object{"allOf": []object{property}}
		}
		properties[f.Name] = property.described(f.Description).named(f.XName)
		if f.Required {
			required = append(required, f.Name)
		}
	}
	o := object{"type": "object", "properties": properties}
	if property, ok := properties["$ref"]; ok { // parsers take that key for a reference wherever it is
		delete(properties, "$ref")
		o["patternProperties"] = object{`^\$ref$`: property}
	}
	if required != nil {
		o["required"] = required
	}
	return o
}

// unionDefinition lists the known variants, also of an open union: a writer uses no others.
func unionDefinition(t *contract.Type) object {
	var variants []object
	for _, v := range t.Variants {
		variants = append(variants, schema(v))
	}
	o := object{"oneOf": variants}
	if t.Open {
		o["x-open"] = true
	}
	return o
}

func texts(values []contract.Value) []string {
	all := make([]string, len(values))
	for i, v := range values {
		all[i] = v.Text
	}
	return all
}
