package rust

import (
	"fmt"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
)

// operation writes what is known of a request.
func (f *file) operation(op *descriptor.Operation) {
	subject, grammar, parse := `""`, "", ""
	for _, field := range op.Request.Fields {
		if field.Kind == descriptor.Route {
			subject, parse = "&self."+member(field.Name), f.use("base::pattern", "parse_"+field.Type)
			if field.Optional() {
				subject = "self." + member(field.Name) + `.as_deref().unwrap_or("")`
			}
			grammar = f.use("generated", "routes") + "::" + constant(op.Domain.Scheme)
			break
		}
	}
	f.P("")
	f.P("impl %s for %s {", f.use("base::operation", "Request"), typeName(op.Request))
	f.P("    const TYPE: u16 = %d;", op.Number)
	f.P("    const NAME: &str = %s;", quoted(op.Text()))
	f.P("    const DOMAIN: &str = %s;", quoted(op.Domain.Name))
	f.P("    const READ_ONLY: bool = %t;", op.ReadOnly)
	if traits := op.Traits(); len(traits) > 0 {
		f.P("    const TRAITS: %s = Traits {", f.use("base::operation", "Traits"))
		for _, trait := range traits {
			f.P("        %s: %t,", trait.Name, trait.Value)
		}
		f.P("        ..Traits::PLAIN")
		f.P("    };")
	}
	f.P("")
	f.P("    fn subject(&self) -> &str {")
	f.P("        %s", subject)
	f.P("    }")
	f.P("")
	if grammar != "" {
		f.P("    fn check(subject: &str) -> Result<(), %s> {", f.use("base::pattern", "RouteError"))
		f.P("        %s(&%s, subject).map(drop)", parse, grammar)
	} else {
		f.P("    fn check(_: &str) -> Result<(), %s> {", f.use("base::pattern", "RouteError"))
		f.P("        Ok(())")
	}
	f.P("    }")
	f.needs(op)
	f.wait(op)
	f.P("}")
	if op.Reply != nil {
		f.P("")
		f.P("impl %s for %s {", f.use("base::operation", "Operation"), typeName(op.Request))
		f.P("    type Reply = %s;", typeName(op.Reply))
		f.P("}")
	}
}

// needs writes which capabilities a request of an operation needs, if it can need any.
func (f *file) needs(op *descriptor.Operation) {
	needs := op.RequestNeeds()
	if large, found := op.Request.LargeValue(); found { // the session may have changed since the upload
		needs = append(needs, descriptor.Need{Capability: large.File.Needs, Field: large.File})
	}
	if len(needs) == 0 {
		return
	}
	f.P("")
	f.P("    fn needs(&self) -> u64 {")
	for i, need := range needs {
		term := "super::session::capability::" + constant(need.Capability)
		if condition := neededIf(need); condition != "" {
			term = fmt.Sprintf("(if %s { %s } else { 0 })", condition, term)
		}
		if len(needs) == 1 {
			term = strings.TrimSuffix(strings.TrimPrefix(term, "("), ")")
		}
		if i > 0 {
			term = "    | " + term
		}
		f.P("        %s", term)
	}
	f.P("    }")
}

// neededIf returns the condition under which a request has a need, or "" if it always has.
func neededIf(need descriptor.Need) string {
	isSet := func(owner string) string { return owner + "." + member(need.Field.Name) + ".is_some()" }
	switch {
	case need.List == nil && need.Field == nil:
		return ""
	case need.List == nil:
		return isSet("self")
	case need.Form == nil:
		return fmt.Sprintf("%s.iter().any(|v| %s)", written(need.List), isSet("v"))
	}
	pattern := "(_)"
	if need.Field != nil {
		pattern = "(v) if " + isSet("v")
	}
	return fmt.Sprintf("%s.iter().any(|v| matches!(v, %s::%s%s))",
		written(need.List), typeName(need.List.Elem.Record), variant(need.Form.Name), pattern)
}

// wait writes how long the broker may park the request of a generated long poll, and how a resend
// shortens that.
func (f *file) wait(op *descriptor.Operation) {
	if op.API == nil || op.Wait == nil {
		return
	}
	units := "u64::from(" + written(op.Wait) + ")"
	if op.Wait.Optional() {
		absent := "0"
		if op.Wait.Default != nil {
			absent = f.limit(op.Wait.Default)
		}
		units = fmt.Sprintf("%s.map_or(%s, u64::from)", written(op.Wait), absent)
	}
	f.P("")
	f.P("    fn wait(&self) -> %s {", durationType)
	f.P("        crate::core::options::time(%s, %d)", units, op.Wait.Milliseconds())
	f.P("    }")

	least, rest := "0", "rest"
	if op.Wait.Min != nil {
		least = f.limit(op.Wait.Min)
	} else if op.Wait.Nonzero {
		least = "1"
	}
	if op.Wait.Optional() {
		rest = "Some(rest)"
	}
	f.P("")
	f.P("    fn with_wait(&self, rest: %s) -> Option<Box<Self>> {", durationType)
	f.P("        let rest = crate::core::method::encode_rest(rest, %d, %s)?;", op.Wait.Milliseconds(), least)
	f.P("        Some(Box::new(Self { %s: %s, ..self.clone() }))", member(op.Wait.Name), rest)
	f.P("    }")
	f.knownLonger(op)
}

// knownLonger writes how a resent long poll adds the time that it has waited to its option known_for.
func (f *file) knownLonger(op *descriptor.Operation) {
	field := op.KnownFor()
	if field == nil {
		return
	}
	f.P("")
	f.P("    fn known_longer(&self, waited: %s) -> Option<Box<Self>> {", durationType)
	f.P("        let known = %s.unwrap_or(0).saturating_add(crate::core::method::whole_millis(waited));", written(field))
	f.P("        Some(Box::new(Self { %s: crate::core::method::unless_zero(known), ..self.clone() }))", member(field.Name))
	f.P("    }")
}

// feed writes what the engine of registrations needs of a domain.
func (f *file) feed(feed *descriptor.Feed) {
	parameters, key := "v, _", "v.to_owned()"
	if feed.ByID() {
		parameters, key = "_, v", "v"
	}
	begin, end := feed.Subscribe, feed.Unsubscribe
	f.P("")
	f.P("impl %s for %s {", f.use("base::operation", "Subscribe"), typeName(begin.Request))
	f.P("    const FEED: &%s = &Feed {", f.use("base::operation", "Feed"))
	f.P("        domain: %d,", begin.Domain.Number)
	f.P("        name: %s,", quoted(begin.Domain.Name))
	f.P("        id: |v| %s::decode(v).map(|r| r.%s),", typeName(begin.Reply), member(feed.ID.Name))
	f.P("        by_id: %t,", feed.ByID())
	f.P("        unsubscribe: %d,", end.Number)
	f.P("        end: |%s| %s { %s: %s, %s: () }.encode(),", parameters, typeName(end.Request), member(feed.Key.Name), key, extensible)
	f.P("    };")
	f.P("}")
}

// capabilities writes the bits of the hello.
func (f *file) capabilities() {
	f.P("")
	f.P("/// The capabilities, each as the bit that announces it.")
	f.P("pub mod capability {")
	var names []string
	for _, c := range f.Wire.Capabilities {
		f.comment("    ", descriptor.Sentence(c.Doc))
		f.P("    pub const %s: u64 = 1 << %d;", constant(c.Name), c.Bit)
		names = append(names, fmt.Sprintf("(%s, %s)", quoted(c.Name), constant(c.Name)))
	}
	f.P("    pub static NAMES: &[(&str, u64)] = &[%s];", strings.Join(names, ", "))
	f.P("}")
	f.P("")
	f.P("/// The capabilities without which the SDK does not connect.")
	f.P("pub const REQUIRED_CAPABILITIES: u64 = %#x;", f.RequiredCapabilities())
}

// refusals writes the function that reads a refusal.
func (f *file) refusals() {
	var forms []string
	for _, e := range f.Envelopes {
		coded := ", false)"
		if e.Find("code") != nil {
			coded = ", true)"
		}
		if e.Name == "coded" {
			f.P("")
			f.P("/// First byte of a coded envelope.")
			f.P("pub const CODED_STATUS: u8 = %d;", e.Status.Status)
		}
		forms = append(forms, "("+fmt.Sprint(e.Status.Status)+coded)
	}
	f.P("")
	f.P("/// Reads an error response in any of its forms. It returns None if the value is not an error response.")
	f.P("pub fn decode_refusal(value: &[u8]) -> Option<%s> {", f.use("base::codec", "Refusal"))
	f.P("    %s(value, &[%s], %s)", f.use("base::codec", "read_refusal"), strings.Join(forms, ", "), f.bound(f.Envelopes[0].Find("message").Bound))
	f.P("}")
}
