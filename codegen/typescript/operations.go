package typescript

import (
	"fmt"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/source"
)

// pure marks a call that a bundler leaves out when nobody needs its result.
const pure = "/* @__PURE__ */"

// operation writes what is known of a request.
func (f *file) operation(op *descriptor.Operation) {
	name := local(op.Domain.Full(op.Name))
	request := typeName(op.Request)
	typ := fmt.Sprintf("%s<%s>", "OneWay", request)
	if op.Reply != nil {
		typ = fmt.Sprintf("%s<%s, %s>", "Operation", request, typeName(op.Reply))
		f.useType("../operation.js", "Operation")
	} else {
		f.useType("../operation.js", "OneWay")
	}
	subject, check := "() => ''", "() => {}"
	for _, field := range op.Request.Fields {
		if field.Kind == descriptor.Route {
			parse := f.use("../pattern.js", "parse"+descriptor.Capital(field.Type))
			subject = fmt.Sprintf("(request) => request.%s", source.Camel(field.Name))
			check = fmt.Sprintf("(text) => void %s(%s, text)", parse, f.use("./routes.js", source.Camel(op.Domain.Scheme)+"Routes"))
			break
		}
	}
	f.P("")
	f.doc("", descriptor.Sentence(op.Doc), op.Refusals(), descriptor.Rules(op.Clauses))
	f.P("export const %s: %s = {", name, typ)
	f.P("  name: %s,", quoted(op.Text()))
	f.P("  domain: %s,", quoted(op.Domain.Name))
	f.P("  type: %d,", op.Number)
	f.P("  readOnly: %t,", op.ReadOnly)
	f.P("  subject: %s,", subject)
	f.P("  check: %s,", check)
	f.P("  request: %s,", f.codec(op.Request))
	if op.Reply != nil {
		f.P("  reply: %s,", f.codec(op.Reply))
	}
	f.P("};")
}

// codec makes a codec of the functions of a record.
func (f *file) codec(r *descriptor.Record) string {
	return fmt.Sprintf("%s %s(write%s, read%s%s)", pure, f.use("../codec.js", "codec"), typeName(r), typeName(r), openArg(r))
}

func openArg(r *descriptor.Record) string {
	if r.Open {
		return ", true"
	}
	return ""
}

// message writes a message that is no request.
func (f *file) message(r *descriptor.Record) {
	f.P("")
	f.doc("", descriptor.Sentence(r.Doc), descriptor.Rules(r.Clauses))
	f.P("export const %s: %s<%s> = %s %s(%d, write%s, read%s%s);", local(r.Full()), f.useType("../operation.js", "Message"), typeName(r),
		pure, f.use("../operation.js", "message"), r.Message.Number, typeName(r), typeName(r), openArg(r))
}
