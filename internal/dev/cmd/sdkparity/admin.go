package main

import (
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"
)

const adminDocument = "generated/docs/openapi.json"

// schema is a JSON schema of the OpenAPI description.
type schema struct {
	Ref            string `yaml:"$ref"`
	Type           string
	Properties     map[string]schema
	Items          *schema
	Required, Enum []string
}

// admin adds the routes of the admin API, with their least roles, parameters and the fields of their responses.
func (s *surface) admin(files fs.FS) error {
	var api struct {
		Paths map[string]map[string]struct {
			LeastRole  string `yaml:"x-least-role"`
			Parameters []struct {
				Name     string
				Required bool
			}
			Responses map[string]struct {
				Content map[string]struct{ Schema schema }
			}
		}
		Components struct{ Schemas map[string]schema }
	}
	text, err := fs.ReadFile(files, adminDocument)
	if err != nil {
		return err
	}
	if err := yaml.Unmarshal(text, &api); err != nil {
		return fmt.Errorf("%s: %w", adminDocument, err)
	}
	// Fields are named by their path in the response, because clients do not see the names of schemas.
	var fields func(response, path string, of schema, enclosing []string)
	fields = func(response, path string, of schema, enclosing []string) {
		if of.Ref != "" {
			if slices.Contains(enclosing, of.Ref) {
				return
			}
			enclosing = append(enclosing, of.Ref)
			of = api.Components.Schemas[strings.TrimPrefix(of.Ref, "#/components/schemas/")]
		}
		s.add("field", of.Type, response, path)
		for _, value := range of.Enum {
			s.add("choice", "", response, path, value)
		}
		for _, name := range of.Required {
			s.add("field", "required", response, path+"."+name)
		}
		for name, property := range of.Properties {
			fields(response, path+"."+name, property, enclosing)
		}
		if of.Items != nil {
			fields(response, path+"[]", *of.Items, enclosing)
		}
	}
	for path, methods := range api.Paths {
		for method, operation := range methods {
			route, required := strings.ToUpper(method)+" "+path, []string{"requires"}
			for _, parameter := range operation.Parameters {
				s.add("parameter", "", route, parameter.Name)
				if parameter.Required {
					required = append(required, parameter.Name)
				}
			}
			s.add("route", strings.Join(required, " "), route)
			s.add("role", operation.LeastRole, route)
			for status, response := range operation.Responses {
				for _, content := range response.Content {
					if status < "300" {
						fields(route+" "+status, "$", content.Schema, nil)
					} else if content.Schema.Ref != "" {
						fields("failure", "$", content.Schema, nil)
					}
				}
			}
		}
	}
	return nil
}
