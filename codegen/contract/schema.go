package contract

import (
	"encoding/json"
	"maps"

	"github.com/fitzwire/fitz/generated/go/codec"
)

// object is a part of a JSON Schema.
type object = map[string]any

// keyHelp is what an editor shows for the keys of the file, of entries, of schedules and of services.
var keyHelp = map[string]string{
	"contract":    "The application's name in lower case. It names the generated file, package and class.",
	"format":      "The version of this file format.",
	"$schema":     "Where an editor finds this schema.",
	"description": "Documentation, which the generated code gets as a comment.",
	"types":       "The JSON types: objects, enumerations and unions, in a subset of JSON Schema.",
	"queues":      "Queues of jobs.",
	"streams":     "Streams of records.",
	"consumers":   "Queues that the broker feeds from streams.",
	"keys":        "Keyspaces with typed values.",
	"calls":       "Remote procedure calls.",
	"notices":     "Publish/subscribe messages, which are not stored.",
	"schedules":   "Jobs that are sent at the times of a cron expression.",
	"services":    "The programs of the application, and what each does. Their grants follow from it.",
	"route":       "The route. In an entry, a segment may be a {parameter}.",
	"parameters":  "The enumerations of the route's parameters; in a schedule, their values.",
	"job":         "The type of the jobs; in a schedule, the job itself.",
	"result":      "The type of a job's result.",
	"record":      "The type of the records.",
	"value":       "The type of the values.",
	"request":     "The type of the request.",
	"response":    "The type of the response.",
	"body":        "The type of the notices.",
	"policy":      `The queue's settings. "fitz contract apply" resets those that are omitted.`,
	"retention":   "How long and how much the stream keeps.",
	"of":          "The stream that the consumer reads.",
	"order":       "Whether the jobs of each stream run one at a time, in order.",
	"cron":        "When the job is sent, as in a crontab. It may start with CRON_TZ=ZONE.",
	"to":          "The queue that gets the job.",
}

// JSONSchema returns a schema with which editors complete and check contract files. It is built from
// the tables that Load uses. It covers keys and shapes, and Load also checks what names refer to.
func JSONSchema() []byte {
	text := object{"type": "string"}
	shapes := object{
		"format":     object{"enum": []any{json.Number(Format), Format}},
		"types":      sectionSchema(object{"$ref": "#/definitions/schema"}),
		"policy":     settingsSchema(policyFields()),
		"retention":  settingsSchema(retentionFields()),
		"order":      object{"enum": orders()},
		"parameters": object{"type": "object", "additionalProperties": object{"type": []string{"string", "number", "boolean"}}},
	}
	for _, kind := range entryKinds {
		shapes[string(kind)] = sectionSchema(keysSchema(entryForms[kind].keys, shapes))
	}
	schedule := maps.Clone(shapes)
	schedule["job"] = object{}
	shapes["schedules"] = sectionSchema(keysSchema(scheduleKeys, schedule))
	verbs := object{"description": text}
	for verb := range verbKinds {
		verbs[string(verb)] = object{"type": "array", "items": text, "uniqueItems": true}
	}
	shapes["services"] = sectionSchema(closed(verbs))

	root := keysSchema(fileKeys, shapes)
	root["$schema"], root["title"] = "http://json-schema.org/draft-07/schema#", "Fitz contract"
	root["patternProperties"] = object{"^x-": object{}}
	root["definitions"] = object{"schema": typeSchema()}
	content, _ := json.MarshalIndent(root, "", "  ") // it has only maps, slices and strings
	return append(content, '\n')
}

func closed(properties object) object {
	return object{"type": "object", "properties": properties, "additionalProperties": false}
}

func sectionSchema(member object) object {
	return object{"type": []string{"object", "null"}, "additionalProperties": member}
}

// keysSchema describes a mapping. A key that shapes does not list holds a string.
func keysSchema(known keys, shapes object) object {
	properties := object{}
	for _, name := range known.all() {
		property := object{"type": "string"}
		if shape, ok := shapes[name].(object); ok {
			property = maps.Clone(shape)
		}
		property["description"] = keyHelp[name]
		properties[name] = property
	}
	schema := closed(properties)
	schema["required"] = known.required
	return schema
}

func settingsSchema(fields []codec.LayoutField) object {
	properties := object{}
	for _, f := range fields {
		properties[f.Name] = settingSchema(&f)
	}
	return closed(properties)
}

func settingSchema(f *codec.LayoutField) object {
	switch {
	case f.Type == codec.TypeBool:
		return object{"type": "boolean", "description": f.Doc}
	case f.Name == Endings:
		return object{"type": "string", "description": f.Doc}
	}
	property := object{"type": []string{"integer", "string"}, "minimum": 0, "maximum": largest(f)}
	if timeUnits[f.Unit] != 0 {
		property["maximum"] = 0 // any other duration has a unit
	}
	property["description"] = f.Doc + " Write " + settingForm(f.Unit, largest(f)) + "."
	return property
}

func typeSchema() object {
	self, text := object{"$ref": "#/definitions/schema"}, object{"type": "string"}
	names := func(help string) object {
		return object{"type": "array", "items": text, "uniqueItems": true, "description": help}
	}
	const codeName = "^[A-Za-z][A-Za-z0-9_]*$"
	return closed(object{
		keywordName: object{"type": "string", "pattern": codeName, "description": "A property's name in code, if that in JSON cannot be one."},
		keywordNames: object{
			"type": "object", "additionalProperties": object{"type": "string", "pattern": codeName},
			"description": "The names in code of an enumeration's values, as VALUE: NAME.",
		},
		"type":                 object{"enum": jsonTypes},
		"format":               object{"enum": []Kind{Int32, Int64, Time}, "description": "An integer needs int32 or int64. A string may have date-time."},
		"contentEncoding":      object{"enum": []Kind{Bytes}, "description": "Makes a string hold bytes."},
		"items":                self,
		"additionalProperties": self,
		"properties":           object{"type": "object", "additionalProperties": self},
		"required":             names("The properties that must be present."),
		"enum":                 names("The values of a closed enumeration."),
		"const":                object{"type": "string", "description": "The tag of a union's variant."},
		"oneOf":                object{"type": "array", "items": self, "minItems": 1, "description": "The variants of a union, each a $ref."},
		"$ref":                 object{"type": "string", "pattern": "^" + refPrefix},
		"x-json":               object{"const": true, "description": "Makes the schema take any JSON value."},
		"x-open":               object{"type": "boolean", "description": "Whether readers accept a variant that they do not know."},
		"x-retired":            names("Former fields or tags, which must never return."),
		"description":          object{"type": "string", "description": keyHelp["description"]},
		"title":                text,
	})
}
