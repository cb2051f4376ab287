package dotnet

import (
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/reserved"
	"github.com/fitzwire/fitz/codegen/source"
)

// A name from the specification has no underscore in C#. So generated code gives its own variables a leading
// underscore, and escapes a name that is taken with a trailing one. A record has no other members than its fields,
// because a property would hide a class of the same name from the record's methods.

// namingRules are the analyzers' rules about names.
const namingRules = "CA1707, CA1711, CA1712, CA1716, CA1720"

// usedByClient are the members of FitzClient, and the classes that its code names, which a property would hide.
var usedByClient = strings.Fields(`CheckTransfer Clock CommitAsync ConnectAsync Dispose DisposeAsync Download DownloadAsync
	DrainAsync Engine Failures FitzClient FitzTelemetry GC GeneratedClients GetStats KvClient LeaseClient Loop NewEngine
	NoticeClient Publisher QueueClient RpcSession RunUntilSignalAsync ScheduleClient ServicesOf Shutdown Signals Status
	StatusChangesAsync StopWithHostAsync StreamClient SyncAsync ThrowIfAbandoned Upload UploadAsync`)

// member returns the name of a property or constant. Taken is the name of its type, and of any fixed members.
func member(name string, taken ...string) string {
	name = source.Pascal(name)
	if slices.Contains(reserved.CSharpMembers, name) || slices.Contains(taken, name) {
		return name + "_"
	}
	return name
}

// wireProperty returns the property of a field in its wire record.
func wireProperty(field *descriptor.Field) string { return member(field.Name, typeName(field.Owner)) }

// propertyNames names the properties of all public records.
func propertyNames(p *descriptor.Protocol) map[*descriptor.Value]string {
	names := map[*descriptor.Value]string{}
	add := func(values []*descriptor.Value, taken ...string) {
		for _, v := range values {
			if v.Shape != descriptor.Switch {
				names[v] = member(v.Name, taken...)
			}
		}
		for _, v := range values {
			taken = append(taken, names[v])
		}
		for _, v := range values {
			if v.Shape == descriptor.Switch { // it is named after an enumeration value, which is no question
				names[v] = member("is_"+v.Name, taken...)
			}
		}
	}
	for _, t := range p.PublicTypes() {
		add(t.Fields, source.Pascal(t.Name))
	}
	for _, m := range p.Methods() {
		if m.Attaches() {
			add(m.Options, source.Pascal(m.OptionsName), "Attachment")
		} else {
			add(m.Options, source.Pascal(m.OptionsName))
		}
	}
	return names
}

// property returns the name of an option or of a public record's field. The items of a list have the list's name.
func (f *file) property(v *descriptor.Value) string {
	if name, ok := f.propertyNames[v]; ok {
		return name
	}
	return source.Pascal(v.Name)
}

// parameter returns the name of a method's argument: owner_id becomes ownerId.
func parameter(name string) string {
	switch name = source.Camel(name); {
	case name == "options" || name == "cancellationToken":
		return name + "_"
	case slices.Contains(reserved.CSharpKeywords, name):
		return "@" + name
	}
	return name
}

// variable returns the variable that holds a field in a codec.
func variable(field *descriptor.Field) string { return "_" + source.Camel(field.Name) }

// operationName returns the member of the class Operations. Each further method of an operation has its own, because
// errors and spans carry the method's name.
func operationName(op *descriptor.Operation) string {
	name := member(op.Domain.Full(op.Name), "Operations", "Bounds", "Capability", "Codecs", "Routes", "Units", "Wire")
	if op.API != nil && op.API.Other {
		name += "_" + source.Pascal(op.SDKName)
	}
	return name
}

// accessorName returns the property of FitzClient for a domain.
func accessorName(d *descriptor.Domain) string {
	if d.Client == nil {
		return source.Pascal(d.Name)
	}
	return member(d.Name, usedByClient...)
}

func typeName(r *descriptor.Record) string { return source.Pascal(r.Full()) }

func enumName(e *descriptor.Enum) string { return source.Pascal(e.Domain.Full(e.Name)) }

func boundName(name string) string { return member(name, "Bounds") }

func grammarName(scheme string) string { return member(scheme, "Routes", "All", "Bounds") }

// domainMember returns a domain's member of the classes Feeds and DomainNumbers.
func domainMember(d *descriptor.Domain) string {
	return member(d.Name, "DomainNumbers", "Feeds", "Operations")
}
