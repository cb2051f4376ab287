package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"github.com/fitzwire/fitz/internal/dev/taskfile"
)

// programs is the name of the surface that is no SDK: what scripts, configurations and dashboards depend on.
const programs = "programs"

// programKinds are the kinds of its lines. The detail of a command, a route or a document lists what a caller must
// supply. That of a sample is what a program makes of a fixed input, and that of allows lists the constraints
// of a JSON schema.
var programKinds = []string{
	"command", "arguments", "flag", "choice", "exit", "json", "variable", "setting", "limit", "minimum",
	"route", "parameter", "field", "metric", "label", "task", "package", "document", "key", "maximum", "sample",
	"role", "telemetry", "allows", "name",
}

// surface collects the lines of the surface programs.
type surface struct{ strings.Builder }

// add adds a line whose name consists of words.
func (s *surface) add(kind, detail string, words ...string) {
	fmt.Fprintf(s, "%s\t%s\t%s\n", kind, strings.Join(words, " "), detail)
}

// readPrograms returns the surface programs of the tree in the working directory.
func readPrograms(ctx context.Context) ([]line, error) {
	var s surface
	if err := errors.Join(s.declarations(), s.commandLines(ctx), s.generatedNames(ctx)); err != nil {
		return nil, err
	}
	return parse(programs, s.String())
}

// declarations adds what the specification and the Taskfile declare.
func (s *surface) declarations() error {
	return errors.Join(s.settings(), s.limits(), s.clientVariables(), s.telemetry(), s.metrics(), s.tasks(),
		s.admin(), s.adminRequests(), s.httpAPI())
}

func readYAML(file string, into any) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	if err := yaml.Unmarshal(text, into); err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	return nil
}

// readRows reads a shared file of the spec, and adds to its maps the rows that domain files declare.
func readRows[T any](file string, into *T) error {
	domains, err := filepath.Glob("spec/domains/*.yaml")
	err = errors.Join(err, readYAML(file, into))
	for _, domain := range domains {
		err = errors.Join(err, readYAML(domain, &struct{ Declares *T }{into}))
	}
	return err
}

func (s *surface) settings() error {
	var spec struct {
		Listeners, Settings map[string]struct {
			Env, Address, Default string
			Aliases, Values       []string
		}
		Aliases map[string]any
	}
	err := readYAML("spec/broker.yaml", &spec)
	for name, listener := range spec.Listeners {
		s.add("setting", "", name)
		s.add("default", listener.Address, name)
		s.add("variable", name, "fitzd", listener.Env)
	}
	for name, setting := range spec.Settings {
		s.add("setting", "", name)
		if setting.Default != "" {
			s.add("default", setting.Default, name)
		}
		for _, variable := range append(setting.Aliases, setting.Env) {
			s.add("variable", name, "fitzd", variable)
		}
		for _, value := range setting.Values {
			s.add("choice", "", name, value)
		}
	}
	for name := range spec.Aliases {
		s.add("variable", "", "fitzd", name)
	}
	return err
}

func (s *surface) limits() error {
	var spec struct {
		Bounds map[string]struct {
			Settable bool `yaml:"operator_may_change"`
			Least    string
		}
	}
	err := readRows("spec/bounds.yaml", &spec)
	for name, bound := range spec.Bounds {
		if bound.Settable {
			s.add("limit", "", name)
			s.add("minimum", cmp.Or(bound.Least, "1"), name)
		}
	}
	return err
}

func (s *surface) clientVariables() error {
	var spec yaml.Node
	err := readYAML("spec/sdk.yaml", &spec)
	var walk func(*yaml.Node)
	walk = func(n *yaml.Node) {
		if m := variableName.FindStringSubmatch(n.Value); m != nil {
			s.add("variable", "", "clients", m[1])
		}
		for _, child := range n.Content {
			walk(child)
		}
	}
	walk(&spec)
	return err
}

// telemetry adds the names of the SDKs' spans, attributes, metrics and events.
func (s *surface) telemetry() error {
	type names map[string]struct{ Name, Kind, Unit string }
	var spec struct {
		Telemetry struct {
			System                                  string
			Operations, Attributes, Metrics, Events names
		}
	}
	err := readYAML("spec/sdk.yaml", &spec)
	t := spec.Telemetry
	s.add("telemetry", t.System, "system")
	for kind, all := range map[string]names{"span": t.Operations, "attribute": t.Attributes, "metric": t.Metrics, "event": t.Events} {
		for _, one := range all {
			s.add("telemetry", one.Kind+" "+one.Unit, kind, one.Name)
		}
	}
	return err
}

func (s *surface) metrics() error {
	var spec struct {
		Metrics map[string][]struct {
			Name, Type string
			Labels     []string
		}
	}
	err := readRows("spec/metrics.yaml", &spec)
	for _, group := range spec.Metrics {
		for _, metric := range group {
			s.add("metric", metric.Type, metric.Name)
			for _, label := range metric.Labels {
				s.add("label", "", metric.Name, label)
			}
		}
	}
	return err
}

func (s *surface) tasks() error {
	tasks, err := taskfile.Read(os.DirFS("."))
	for name := range tasks {
		s.add("task", "", name)
	}
	return err
}

// schema is a JSON schema of the OpenAPI description.
type schema struct {
	Ref            string `yaml:"$ref"`
	Type           string
	Properties     map[string]schema
	Items          *schema
	Required, Enum []string
}

func (s *surface) admin() error {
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
	err := readYAML(adminDocument, &api)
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
	return err
}
