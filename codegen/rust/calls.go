package rust

import (
	"fmt"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/source"
)

// calls writes the function by which the driver calls the generated methods.
func (f *file) calls() error {
	f.use("base::error", "Error")
	f.use("testing", "NamedValue")
	f.P("")
	f.comment("", source.CallComment)
	f.P("pub async fn call_named(client: &crate::Client, name: &str, v: &NamedValue) -> Result<NamedValue, Error> {")
	f.P("    begin(client, name, v)?.await")
	f.P("}")
	f.P("")
	f.P("type Call<'a> = std::pin::Pin<Box<dyn Future<Output = Result<NamedValue, Error>> + Send + 'a>>;")
	f.P("")
	// Each method has a future of its own, because the time and memory to compile one grow steeply with its await points.
	f.P("fn begin<'a>(client: &'a crate::Client, name: &str, v: &'a NamedValue) -> Result<Call<'a>, Error> {")
	f.P("    Ok(match name {")
	for _, m := range f.Methods() {
		f.P("        %s => Box::pin(method_%s(client, v)),", quoted(m.Text()), m.Domain.Full(m.SDKName))
	}
	f.P(`        _ => return Err(%s(format!("there is no method {name}"))),`, f.use("base::error", "invalid"))
	f.P("    })")
	f.P("}")
	for _, m := range f.Methods() {
		f.call(m)
	}
	f.namedSubscriptions()
	for _, t := range f.PublicTypes() {
		if t.Sent {
			f.parser(t)
		}
		if t.Received {
			f.shower(t)
		}
	}
	return nil
}

// namedSubscriptions writes the function by which the driver opens the generated subscriptions.
func (f *file) namedSubscriptions() {
	var names []string
	for _, s := range f.Subscriptions() {
		names = append(names, quoted(s.Text()))
	}
	f.P("")
	f.P("/// The names that [`subscribe_named`] takes.")
	f.P("pub static NAMED_SUBSCRIPTIONS: &[&str] = &[%s];", strings.Join(names, ", "))
	f.P("")
	f.P("/// Opens a generated subscription by its name, for the conformance driver.")
	if len(names) == 0 {
		f.P(`#[allow(unused_variables, reason = "the specification has none")]`)
	}
	f.P("pub async fn subscribe_named(")
	f.P("    client: &crate::Client, name: &str, selector: &str, options: crate::SubscribeOptions,")
	f.P(") -> Result<%s, Error> {", f.use("testing", "NamedSubscription"))
	f.P("    match name {")
	for _, s := range f.Subscriptions() {
		f.P("        %s => Ok(NamedSubscription::new(client.%s().%s(selector, options).await?, show_%s)),",
			quoted(s.Text()), function(s.Domain.Name), function(s.SDKName), s.Item.Name)
	}
	f.P(`        _ => Err(invalid(format!("there is no subscription {name}"))),`)
	f.P("    }")
	f.P("}")
}

func (f *file) call(m *descriptor.Method) {
	const indent = "    "
	values := "v"
	if len(m.Inputs()) == 0 {
		values = "_"
	}
	f.P("")
	f.P("async fn method_%s(client: &crate::Client, %s: &NamedValue) -> Result<NamedValue, Error> {", m.Domain.Full(m.SDKName), values)
	var arguments []string
	for _, v := range m.Arguments {
		arguments = append(arguments, parse(v, "v.field("+quoted(v.Name)+")?"))
	}
	if m.OptionsName != "" {
		f.P("%slet out = crate::%s::default();", indent, typeIdentifier(m.OptionsName))
		f.applySetters(indent, m.Options)
		arguments = append(arguments, "out")
	}
	call := fmt.Sprintf("client.%s().%s(%s)", function(m.Domain.Name), function(m.SDKName), strings.Join(arguments, ", "))
	switch {
	case m.Pager != nil:
		f.P("%slet (mut items, mut all) = (%s, Vec::new());", indent, call)
		f.P("%swhile let Some(one) = items.next().await.transpose()? {", indent)
		f.P("%s    all.push(%s);", indent, show(m.Output(), "one"))
		f.P("%s}", indent)
		f.P("%sOk(NamedValue::List(all))", indent)
	case m.Result != nil:
		f.P("%s%s.await.map(show_%s)", indent, call, m.Result.Name)
	case m.Returns != nil:
		f.P("%slet r = %s.await?;", indent, call)
		f.P("%sOk(%s)", indent, showField(m.Returns, "r"))
	default:
		f.P("%s%s.await.map(|()| NamedValue::Null)", indent, call)
	}
	f.P("}")
}

// applySetters writes the statements that hand those values of v that are present to the builder out.
func (f *file) applySetters(indent string, values []*descriptor.Value) {
	for _, v := range values {
		f.P("%slet out = match v.get(%s) { Some(x) => out.%s(%s), None => out };", indent, quoted(v.Name), function(v.Name), parse(v, "x"))
	}
}

func (f *file) parser(t *descriptor.Type) {
	name := "crate::" + typeIdentifier(t.Name)
	f.P("")
	f.P("fn parse_%s(v: &NamedValue) -> Result<%s, Error> {", t.Name, name)
	switch {
	case t.Enum != nil:
		f.P("    let out = match v.parse::<String>()?.as_str() {")
		for _, word := range t.Enum.Values {
			f.P("        %s => %s::%s,", quoted(word.Name), name, variant(word.Name))
		}
		f.P(`        other => return Err(invalid(format!("there is no value {other}"))),`)
		f.P("    };")
	case t.Frozen:
		f.P("    let out = %s {", name)
		for _, v := range t.Fields {
			value := parse(v, "x")
			if v.Nullable {
				value = "Some(" + value + ")"
			}
			f.P("        %s: match v.get(%s) { Some(x) => %s, None => Default::default() },", member(v.Name), quoted(v.Name), value)
		}
		f.P("    };")
	default:
		var arguments []string
		for _, v := range t.Required() {
			arguments = append(arguments, parse(v, "v.field("+quoted(v.Name)+")?"))
		}
		f.P("    let out = %s::new(%s);", name, strings.Join(arguments, ", "))
		if len(t.Omittable()) > 0 {
			f.P("    set_%s(out, v)", t.Name)
			f.P("}")
			f.P("")
			f.P("pub(crate) fn set_%s(out: %s, v: &NamedValue) -> Result<%[2]s, Error> {", t.Name, name)
			f.applySetters("    ", t.Omittable())
		}
	}
	f.P("    Ok(out)")
	f.P("}")
}

// parse returns the expression that reads a public value from its form in the driver protocol.
func parse(v *descriptor.Value, x string) string {
	switch v.Shape {
	case descriptor.Bytes:
		return x + ".parse::<String>()?.into_bytes()"
	case descriptor.Duration:
		return durationType + "::from_millis(" + x + ".parse()?)"
	case descriptor.Instant:
		return "crate::core::method::decode_instant(" + x + ".parse()?)"
	case descriptor.Word, descriptor.Struct:
		return fmt.Sprintf("parse_%s(%s)?", v.Type.Name, x)
	case descriptor.Sequence:
		return fmt.Sprintf("crate::core::method::encode_items(%s.items()?, |one| Ok(%s))?", x, parse(v.Elem, "one"))
	case descriptor.Map:
		return x + ".entries()?"
	}
	return fmt.Sprintf("%s.parse::<%s>()?", x, valueType(v))
}

func (f *file) shower(t *descriptor.Type) {
	name := "crate::" + typeIdentifier(t.Name)
	f.P("")
	f.P("fn show_%s(r: %s) -> NamedValue {", t.Name, name)
	if t.Enum != nil {
		f.P("    NamedValue::text(match r {")
		for _, word := range t.Enum.Values {
			f.P("        %s::%s => %s,", name, variant(word.Name), quoted(word.Name))
		}
		f.P("    })")
	} else {
		f.P("    NamedValue::record([")
		for _, v := range t.Fields {
			f.P("        (%s, %s),", quoted(v.Name), showField(v, "r."+member(v.Name)))
		}
		f.P("    ])")
	}
	f.P("}")
}

func showField(v *descriptor.Value, x string) string {
	if v.Nullable {
		return fmt.Sprintf("%s.map_or(NamedValue::Null, |one| %s)", x, show(v, "one"))
	}
	return show(v, x)
}

// show is the opposite of parse.
func show(v *descriptor.Value, x string) string {
	switch v.Shape {
	case descriptor.Bytes:
		x = "String::from_utf8_lossy(&" + x + ")"
	case descriptor.Duration:
		x += ".as_millis()"
	case descriptor.Instant:
		x += ".duration_since(std::time::UNIX_EPOCH).unwrap_or_default().as_millis()"
	case descriptor.Word, descriptor.Struct:
		return fmt.Sprintf("show_%s(%s)", v.Type.Name, x)
	case descriptor.Sequence:
		return fmt.Sprintf("NamedValue::List(%s.into_iter().map(|one| %s).collect())", x, show(v.Elem, "one"))
	case descriptor.Map:
		return fmt.Sprintf("NamedValue::record(%s.into_iter().map(|one| (one.0, NamedValue::Text(one.1))))", x)
	}
	return "NamedValue::text(" + x + ")"
}
