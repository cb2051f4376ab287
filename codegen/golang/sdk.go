package golang

import (
	"fmt"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/dave/jennifer/jen"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/model"
	"github.com/fitzwire/fitz/codegen/output"
	"github.com/fitzwire/fitz/codegen/source"
)

// Import paths of the Go SDK, of what the specification decides in it, and of its driver.
const (
	sdkPath      = generatedPath + "fitz"
	sdkNamesPath = generatedPath + "sdk"
	driverPath   = sdkPath + "/cmd/fitz-driver"
)

// defaultPrefix begins the names of the defaults in the SDK.
const defaultPrefix = "Default"

// sdkFiles prints what the specification decides in the Go SDK. Its plain source imports package sdk; package fitz has the same names with
// their types, for programs.
func sdkFiles(p *descriptor.Protocol) ([]output.File, error) {
	if err := checkShaped(p); err != nil {
		return nil, err
	}
	lists, err := nameLists(p)
	if err != nil {
		return nil, err
	}
	file := func(importPath, name string) sdkGen {
		return sdkGen{newPrinter(p, importPath, name)}
	}
	words, wordDefaults := file(sdkNamesPath, "sdk.go"), file(sdkNamesPath, "defaults.go")
	addresses := file(sdkNamesPath, "address_defaults.go")
	names, defaults := file(sdkPath, "names.go"), file(sdkPath, "defaults.go")

	words.f.PackageComment("// Package sdk has what the specification decides in the Go SDK. Programs find the same names with their types in package fitz.")
	words.names(lists, false)
	words.tables()
	words.numbers()
	words.understood()
	words.leaseFields()
	wordDefaults.defaults()
	wordDefaults.attempts()
	wordDefaults.messages()
	addresses.addresses()
	names.names(lists, true)
	names.sentinels()
	defaults.defaults()
	defaults.attempts()
	defaults.commandLine()
	return renderAll(words.printer, wordDefaults.printer, addresses.printer, names.printer, defaults.printer)
}

// sdkGen writes a file of the SDK.
type sdkGen struct{ printer }

// nameList is a list of constants with a prefix and, in package fitz, a type.
type nameList struct {
	doc, prefix, typ string
	names            []sdkName
}

// sdkName is a text of the specification: its name in Go, and a remark.
type sdkName struct{ name, text, doc string }

// nameLists are all lists of words that the SDK shows to programs.
func nameLists(p *descriptor.Protocol) ([]nameList, error) {
	n := newNamer(p.Spec)
	words := func(texts []string) (out []sdkName) {
		for _, text := range texts {
			out = append(out, sdkName{n.exported(text), text, ""})
		}
		return out
	}
	codes, local := nameList{doc: "Codes of errors that the broker returns.", prefix: "Code", typ: "Code"},
		nameList{doc: "Codes of errors that the SDK detects.", prefix: "Code", typ: "Code"}
	var retries, outcomes []string
	for _, e := range p.Errors {
		codes.names = append(codes.names, sdkName{n.exported(strings.ToLower(e.Name)), descriptor.Dotted(e.Name), e.Doc})
		retries, outcomes = append(retries, e.Retry), append(outcomes, e.Outcome)
	}
	for _, l := range p.Local {
		local.names = append(local.names, sdkName{n.exported(l.Name), l.Name, l.Doc})
		retries, outcomes = append(retries, l.Retry), append(outcomes, l.Outcome)
	}
	classes := nameList{doc: "The classes.", prefix: "Class", typ: "Class"}
	for _, c := range p.Classes {
		classes.names = append(classes.names, sdkName{c.Name, c.Name, c.Doc})
	}
	lists := []nameList{codes, local,
		{"The values of Retry.", "Retry", "Retry", words(set(retries))}, {"The values of Outcome.", "Outcome", "Outcome", words(set(outcomes))}, classes}

	for _, l := range []struct{ list, doc, prefix, typ string }{
		{"connection", "The states of a connection.", "Conn", "ConnState"},
		{"observer", "The states of an observer.", "Observer", "ObserverState"},
		{"observer_reason", "The reasons why an inventory is not current.", "Stale", "StaleReason"},
		{"observer_change", "The kinds of changes.", "Inventory", "ChangeKind"},
		{"lease", "The states of a lease.", "LeaseState", "LeaseState"},
	} {
		i := slices.IndexFunc(p.SDK.States, func(s *model.StateList) bool { return s.Name == l.list })
		if i < 0 {
			return nil, descriptor.Errorf(p.SDK.Pos, "the Go SDK needs states %s", l.list)
		}
		lists = append(lists, nameList{l.doc, l.prefix, l.typ, words(p.SDK.States[i].States)})
	}
	for _, l := range []struct{ condition, doc, prefix string }{
		{"lease.lost", "The reasons why a lease was lost.", "LeaseLost"}, {"sub.lost", "The reasons why a subscription ended.", "SubscriptionLost"},
	} {
		i := slices.IndexFunc(p.Local, func(c *model.LocalError) bool { return c.Name == l.condition })
		if i < 0 {
			return nil, descriptor.Errorf(p.Pos, "the Go SDK needs a condition %s", l.condition)
		}
		lists = append(lists, nameList{l.doc, l.prefix, l.prefix + "Reason", words(p.Local[i].Reasons)})
	}

	t := &p.SDK.Telemetry
	for _, l := range []struct {
		doc, prefix string
		names       []*model.TelemetryName
	}{
		{"Names of operations: Error.Op, Operation.Name and, after SpanPrefix, the start of the name of a span.", "Op", p.OperationNames()},
		{"Names of attributes of spans and metrics. Concrete routes are for spans and logs only, tokens for nothing.", "Attribute", t.Attributes},
		{"Names of metrics.", "Metric", t.Metrics},
		{"Names of events.", "Event", t.Events},
	} {
		list := nameList{doc: l.doc, prefix: l.prefix}
		for _, name := range l.names {
			text := name.Doc
			if name.Kind != "" {
				text = name.Kind + " in " + name.Unit + ": " + descriptor.Lower(name.Doc)
				text = strings.Replace(text, " in 1: ", ": ", 1)
			}
			list.names = append(list.names, sdkName{n.exported(name.Name), name.Text, text})
		}
		lists = append(lists, list)
	}
	return lists, nil
}

// set sorts texts and leaves each once, the empty one out.
func set(texts []string) []string {
	slices.Sort(texts)
	return slices.DeleteFunc(slices.Compact(texts), func(text string) bool { return text == "" })
}

// names writes the lists, and the system of the telemetry.
func (g sdkGen) names(lists []nameList, typed bool) {
	for _, list := range lists {
		g.f.Add(doc(list.doc))
		g.f.Const().DefsFunc(func(c *jen.Group) {
			for _, name := range list.names {
				line := c.Id(list.prefix + name.name)
				if typed && list.typ != "" {
					line.Id(list.typ)
				}
				if line.Op("=").Lit(name.text); name.doc != "" {
					line.Comment(remark(name.doc))
				}
			}
		})
		g.f.Line()
	}
	g.f.Add(doc("TelemetrySystem is the value of AttributeSystem, SpanPrefix what the name of a span has in front of that of its operation."))
	g.f.Const().Defs(jen.Id("TelemetrySystem").Op("=").Lit(g.SDK.Telemetry.System), jen.Id("SpanPrefix").Op("=").Id("TelemetrySystem").Op("+").Lit("."))
	g.f.Line()
}

// sentinels writes the variables that errors are compared with.
func (g sdkGen) sentinels() {
	g.f.Add(doc("Errors to compare with: errors.Is(err, ErrLeaseHeld) is true for every error of that code."))
	g.f.Var().DefsFunc(func(v *jen.Group) {
		for _, name := range g.codes() {
			v.Id("Err" + name).Error().Op("=").Id("sentinel").Call(jen.Id("Code" + name))
		}
	})
	g.f.Line()
}

// codes are the names of all codes and conditions.
func (g sdkGen) codes() (out []string) {
	for _, e := range g.Errors {
		out = append(out, g.exported(strings.ToLower(e.Name)))
	}
	for _, l := range g.Local {
		out = append(out, g.exported(l.Name))
	}
	return out
}

// tables writes what belongs to codes and operations.
func (g sdkGen) tables() {
	table := func(name, text string, value jen.Code, rows func(*pairs)) {
		var p pairs
		rows(&p)
		g.f.Add(doc(text))
		g.f.Var().Id(name).Op("=").Map(jen.String()).Add(value).Values(p.block()...)
		g.f.Line()
	}
	table("CodeClasses", "CodeClasses are the classes of codes, and of refusals that name their domain alone (E-05).", jen.String(), func(p *pairs) {
		for _, e := range g.Errors {
			p.add("Code"+g.exported(strings.ToLower(e.Name)), jen.Id("Class"+e.Class))
		}
		for _, l := range g.Local {
			p.add("Code"+g.exported(l.Name), jen.Id("Class"+l.Class))
		}
		for _, d := range g.Spec.CodeRanges {
			class := source.Pascal(d.Name) + "Error"
			if slices.ContainsFunc(g.Classes, func(c *model.ErrorClass) bool { return c.Name == class }) {
				p.add(fmt.Sprintf("%q", d.Name), jen.Id("Class"+class))
			}
		}
	})
	g.f.Add(doc("Condition is what a condition that the SDK finds by itself means."))
	g.f.Type().Id("Condition").Struct(jen.List(jen.Id("Retry"), jen.Id("Outcome")).String())
	g.f.Line()
	table("Conditions", "Conditions are the conditions that the SDK finds by itself, by code.", jen.Id("Condition"), func(p *pairs) {
		for _, l := range g.Local {
			p.add("Code"+g.exported(l.Name), jen.Values(jen.Lit(l.Retry), jen.Lit(l.Outcome)))
		}
	})
	table("OperationTypes", "OperationTypes has the value of AttributeOperationType for each operation that moves messages.", jen.String(), func(p *pairs) {
		for _, t := range g.SDK.Telemetry.OperationTypes {
			p.add(strconv.Quote(t.Key), jen.Lit(t.Value))
		}
	})
}

// numbers writes the numbers of the domains.
func (g sdkGen) numbers() {
	g.f.Add(doc("Numbers by which SUB_ENDED names domains."))
	g.f.Const().DefsFunc(func(c *jen.Group) {
		for _, d := range g.Domains {
			if d.Number != 0 {
				c.Id("Domain" + g.exported(d.Name)).Op("=").Lit(d.Number)
			}
		}
	})
	g.f.Line()
}

// understood writes the capabilities that the SDK asks for on behalf of generated code.
func (g sdkGen) understood() {
	var names []string
	for r := range g.All() {
		fields, generated := additions(r), r.Domain.Client != nil
		if toClient(r) && (generated || r.Operation != nil && r.Operation.API != nil) {
			fields = r.Fields
		}
		for _, f := range fields {
			names = append(names, f.Needs)
		}
		switch {
		case generated && r.Operation != nil:
			names = append(names, r.Operation.Needs)
		case generated && r.Message != nil:
			names = append(names, r.Message.Needs)
		}
	}
	g.f.Add(doc("Understood are the capabilities of the generated clients, and of the later fields that generated code reads."))
	g.f.Const().Id("Understood").Add(wireType("Capabilities")).Op("=").Add(g.capabilitySet(names))
	g.f.Line()
}

// addresses writes what an address may leave out.
func (g sdkGen) addresses() {
	g.f.Add(doc("envTLS has the variables that make an address without a scheme mean TLS, separated by spaces."))
	g.f.Const().Id("envTLS").Op("=").Lit(strings.Join(g.SDK.TLSEnvs(), " "))
	g.f.Line()
	g.f.Add(doc("Scheme begins an address for TCP. A port and a path that an address leaves out are those of the default listeners."))
	g.f.Const().DefsFunc(func(c *jen.Group) {
		c.Id("Scheme").Op("=").Lit(g.Spec.Protocol)
		for _, transport := range []struct{ name, prefix string }{{"tcp", "TCP"}, {"websocket", "WebSocket"}} {
			port, path := g.address(transport.name)
			c.Id(transport.prefix + "Port").Op("=").Lit(port)
			if path != "" {
				c.Id(transport.prefix + "Path").Op("=").Lit(path)
			}
		}
	})
	g.f.Line()
}

// timeUnit is a unit of the specification as a Go duration, nil when it is no time.
func timeUnit(unit string) *jen.Statement {
	word, _, _ := strings.Cut(unit, " ")
	switch word {
	case "s":
		return jen.Qual("time", "Second")
	case "ms":
		return jen.Qual("time", "Millisecond")
	}
	return nil
}

// listener is the first listener of that transport.
func (g sdkGen) listener(transport string) *model.Listener {
	for _, l := range g.Broker.Listeners {
		if l.Transport == transport {
			return l
		}
	}
	return nil
}

// address is the port of the first listener of that transport, and its path if it has one.
func (g sdkGen) address(transport string) (port, path string) {
	if l := g.listener(transport); l != nil {
		_, port, _ = net.SplitHostPort(l.Address)
		path = l.Path
	}
	return port, path
}

// defaults writes the defaults of clients as constants.
func (g sdkGen) defaults() {
	g.f.Add(doc("EnvURL is the environment variable with the address that a client connects to when none is given."))
	g.f.Const().Id("EnvURL").Op("=").Lit(g.SDK.URLEnv)
	g.f.Line()
	g.f.Add(doc("EnvTokenFile is the environment variable that names the token file of a client that is given no token."))
	g.f.Const().Id("EnvTokenFile").Op("=").Lit(g.SDK.TokenFileEnv())
	g.f.Line()
	if l := g.listener("tcp"); l != nil {
		g.f.Add(doc("DefaultURL is the address of a broker on the same machine that was started without options."))
		g.f.Const().Id("DefaultURL").Op("=").Lit(g.Spec.Protocol + "://" + l.Address)
		g.f.Line()
	}
	g.f.Add(doc("Defaults of clients."))
	g.f.Const().DefsFunc(func(c *jen.Group) {
		for _, d := range g.Defaults {
			if d.First != 0 {
				continue
			}
			value := number(d.Value)
			if d.Bound != nil {
				value = jen.Qual(boundsPath, g.exported(d.Bound.Name))
			}
			unit := timeUnit(d.Unit)
			if unit != nil {
				value = value.Op("*").Add(unit)
			}
			line := c.Id(g.defaultName(d.Name)).Op("=").Add(value)
			if unit == nil && d.Bound == nil && d.Unit != "" {
				line.Comment(d.Unit)
			}
		}
	})
	g.f.Line()
	g.f.Add(doc("Delays between attempts."))
	g.f.Var().DefsFunc(func(v *jen.Group) {
		for _, d := range g.Defaults {
			if d.First != 0 {
				v.Id(g.defaultName(d.Name)).Op("=").Qual(sdkNamesPath, "Backoff").Values(jen.Dict{
					jen.Id("First"):  number(d.First).Op("*").Add(timeUnit(d.Unit)),
					jen.Id("Cap"):    number(d.Cap).Op("*").Add(timeUnit(d.Unit)),
					jen.Id("Factor"): number(d.Factor),
				})
			}
		}
	})
	g.f.Line()
}

// messages writes the sentences that the errors of every SDK share.
func (g sdkGen) messages() {
	if len(g.SDK.Messages) == 0 {
		return
	}
	g.f.Add(doc("Parts of the SDK's error messages (sdk.yaml)."))
	g.f.Const().DefsFunc(func(c *jen.Group) {
		for _, m := range g.SDK.Messages {
			c.Id("Message" + g.exported(m.Name)).Op("=").Lit(m.Text)
		}
	})
	g.f.Line()
}

// number is an untyped constant.
func number(n float64) *jen.Statement { return jen.Id(strconv.FormatFloat(n, 'f', -1, 64)) }

// defaultName is the constant of a default.
func (g sdkGen) defaultName(name string) string { return defaultPrefix + g.exported(name) }

// attempts writes what the growing delays say beside their delays.
func (g sdkGen) attempts() {
	g.f.Add(doc("Limits of attempts, and the times after which a backoff starts over."))
	g.f.Const().DefsFunc(func(c *jen.Group) {
		for _, d := range g.Defaults {
			if d.Attempts != 0 {
				c.Id(g.defaultName(strings.TrimSuffix(d.Name, "_backoff") + "_attempts")).Op("=").Lit(d.Attempts)
			}
			if d.ResetAfterMs != 0 {
				c.Id(g.defaultName(d.Name+"_reset")).Op("=").Lit(d.ResetAfterMs).Op("*").Qual("time", "Millisecond")
			}
		}
	})
	g.f.Line()
}

// commandLine writes the names of the environment variables of the command line.
func (g sdkGen) commandLine() {
	if len(g.SDK.CommandLine) == 0 {
		return
	}
	g.f.Add(doc("Environment variables of the command line. The SDK does not read them."))
	g.f.Const().DefsFunc(func(c *jen.Group) {
		for _, v := range g.SDK.CommandLine {
			if v.Env == g.SDK.TokenFileEnv() {
				continue // defaults declares it
			}
			c.Id("Env" + g.exported(v.Name)).Op("=").Lit(v.Env).Comment(remark(descriptor.Lower(v.Doc)))
		}
	})
	g.f.Line()
}

// shapedFields are the fields of lease_item that LeaseEntry has in a form of its own.
var shapedFields = []string{"route", "owner_id", "holder_incarnation", "acquired_at", "expires_in", "renewals"}

// checkShaped reports what the plain source has a form for and the specification does not have.
func checkShaped(p *descriptor.Protocol) error {
	item := p.Part("lease", "lease_item")
	if item == nil {
		return descriptor.Errorf(p.Pos, "the Go SDK needs a struct lease_item of the domain lease")
	}
	for _, name := range shapedFields {
		if item.Find(name) == nil {
			return descriptor.Errorf(item.Pos, "the Go SDK needs a field %s of lease_item", name)
		}
	}
	for _, name := range shapedOperations {
		if p.Operation("lease", name) == nil {
			return descriptor.Errorf(p.Pos, "the Go SDK needs an operation lease.%s", name)
		}
	}
	return nil
}

// wireFields are all others.
func (g sdkGen) wireFields() (item *descriptor.Record, fields []*descriptor.Field) {
	item = g.Part("lease", "lease_item")
	return item, slices.DeleteFunc(slices.Clone(item.Values()), func(f *descriptor.Field) bool { return slices.Contains(shapedFields, f.Name) })
}

// wireNames are the types of package wire in the text of a type.
var wireNames = regexp.MustCompile(`\b[A-Z]\w*`)

// leaseFields writes the part of LeaseEntry that follows lease_item.
func (g sdkGen) leaseFields() {
	item, fields := g.wireFields()
	values := jen.Dict{}
	g.f.Add(doc("LeaseFields are the fields of lease_item for which LeaseEntry has no form of its own, as they are on the wire."))
	g.f.Type().Id("LeaseFields").StructFunc(func(s *jen.Group) {
		for _, f := range fields {
			name := g.fieldName(f)
			typ := wireNames.ReplaceAllString(fmt.Sprintf("%#v", g.goType(f, false)), "wire.$0")
			s.Id(name).Id(typ).Comment(remark(g.fieldDoc(f)))
			values[jen.Id(name)] = jen.Id("item").Dot(name)
			if hasFlag(f) {
				s.Id("Has" + name).Bool()
				values[jen.Id("Has"+name)] = jen.Id("item").Dot("Has" + name)
			}
		}
	})
	g.f.Line()
	g.f.Add(doc("LeaseFieldsOf returns them."))
	g.f.Func().Id("LeaseFieldsOf").Params(jen.Id("item").Op("*").Add(wireType(g.typeName(item)))).Id("LeaseFields").Block(jen.Return(jen.Id("LeaseFields").Values(values)))
	g.f.Line()
}

// shapedOperations are the operations of leases that the plain source of the SDK needs.
var shapedOperations = []string{"acquire", "renew", "release", "query", "subscribe", "unsubscribe", "list"}
