package golang

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/dave/jennifer/jen"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/httpapi"
	"github.com/fitzwire/fitz/codegen/output"
	"github.com/fitzwire/fitz/internal/httpshape"
)

const shapePath = modulePath + "/internal/httpshape"

// endpointFiles generates the tables of the HTTP API and its OpenAPI document. All of it is static data.
func endpointFiles(p *descriptor.Protocol) ([]output.File, error) {
	api, err := httpapi.New(p)
	if err != nil {
		return nil, err
	}
	document, err := api.OpenAPI()
	if err != nil {
		return nil, err
	}
	g := newPrinter(p, generatedPath+"endpoints", "endpoints.go")
	g.f.ImportName(shapePath, "httpshape")
	g.f.Anon("embed")
	g.f.PackageComment("// Package endpoints holds the tables from which the broker serves the HTTP API.")
	g.f.Comment("// OpenAPI is the API's description.\n//\n//go:embed openapi.json")
	g.f.Var().Id("OpenAPI").String()

	var endpoints []httpshape.Endpoint
	for _, e := range api.Endpoints {
		row := httpshape.Endpoint{Name: e.Name, Custom: e.Custom, Streamed: e.Streams != "", Key: e.IdempotencyKey}
		if op := e.Operation; op != nil {
			row.Type, row.ReadOnly = uint16(op.Number), op.ReadOnly
			row.Request, row.Reply = g.memberShapes(e.Request, true), g.memberShapes(e.Reply, false)
		}
		endpoints = append(endpoints, row)
	}
	var statuses []httpshape.Status
	for _, e := range p.Errors {
		statuses = append(statuses, httpshape.Status{Code: e.Code, Status: e.Status()})
	}
	table := func(name, text string, rows any) {
		g.f.Add(doc(name + " " + text))
		g.f.Var().Id(name).Op("=").Add(shapeLiteral(reflect.ValueOf(rows)))
	}
	table("All", "lists the endpoints.", endpoints)
	table("Alternatives", "lists the calls that have no endpoint.", api.Alternatives)
	table("Statuses", "lists the HTTP status of every error code.", statuses)
	files, err := renderAll(g)
	return append(files, output.File{Path: "go/endpoints/openapi.json", Content: document}), err
}

// memberShapes gives members the paths of their Go fields.
func (g printer) memberShapes(members []*httpapi.Member, isRequest bool) (shapes []httpshape.Member) {
	for _, m := range members {
		shape := m.Member
		shape.Members = g.memberShapes(m.Children, isRequest)
		switch {
		case m.Added:
			shape.Path = g.exported(m.Name)
		case m.Form != nil:
			shape.Path = g.formName(m.Form)
		default:
			shape.Path = g.memberPath(m.Via, m.Field)
		}
		if m.Millis != nil {
			shape.Fraction = g.memberPath(m.Via, m.Millis)
		}
		if m.File != nil {
			shape.FilePath = g.memberPath(m.Via, m.File)
		}
		if m.Field != nil && m.Field.When != nil {
			shape.When = g.memberPath(m.Via, m.Field.When)
		}
		if !isRequest { // nothing checks a reply
			shape.Min, shape.Max, shape.MaxBytes, shape.Limit, shape.Scheme = 0, 0, 0, "", ""
			shape.Least, shape.Most = 0, 0
		}
		shapes = append(shapes, shape)
	}
	return shapes
}

// memberPath returns the path through inlined fields to a last one, which may be nil.
func (g printer) memberPath(via []*descriptor.Field, last *descriptor.Field) string {
	var steps []string
	for _, f := range append(slices.Clone(via), last) {
		if f == nil {
			break
		}
		step := g.fieldName(f)
		if hasFlag(f) {
			step += httpshape.Flagged
		}
		if f != last && f.Kind == descriptor.List {
			step += httpshape.Single
		}
		steps = append(steps, step)
	}
	return strings.Join(steps, ".")
}

// shapeLiteral returns a value of package httpshape as Go source, with one row a line and without zero fields.
func shapeLiteral(v reflect.Value) jen.Code {
	switch v.Kind() {
	case reflect.Slice:
		return jen.Index().Qual(shapePath, v.Type().Elem().Name()).ValuesFunc(func(rows *jen.Group) {
			for i := range v.Len() {
				rows.Line().Add(shapeLiteral(v.Index(i)))
			}
			rows.Line()
		})
	case reflect.Struct:
		return jen.ValuesFunc(func(fields *jen.Group) {
			for i := range v.NumField() {
				if !v.Field(i).IsZero() {
					fields.Id(v.Type().Field(i).Name).Op(":").Add(shapeLiteral(v.Field(i)))
				}
			}
		})
	case reflect.String:
		return jen.Lit(v.String())
	}
	return jen.Op(fmt.Sprint(v))
}
