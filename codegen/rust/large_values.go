package rust

import (
	"github.com/fitzwire/fitz/codegen/descriptor"
)

// valuesModule is the hand-written module that uploads and fetches large values.
const valuesModule = "crate::transfer::values"

func hasLargeValue(r *descriptor.Record) bool {
	_, found := r.LargeValue()
	return found
}

// largeValues writes how the transfers reach the large values of a domain's records.
func (f *file) largeValues(d *descriptor.Domain) {
	for _, r := range d.Records {
		large, found := r.LargeValue()
		if !found {
			continue
		}
		inline, file := "self."+member(large.Inline.Name), "self."+member(large.File.Name)
		f.P("")
		f.P("impl %s::LargeValue for %s {", valuesModule, typeName(r))
		f.P("    fn inline(&mut self) -> &mut Vec<u8> {")
		if large.Inline.Optional() {
			f.P("        %s.get_or_insert_default()", inline)
		} else {
			f.P("        &mut %s", inline)
		}
		f.P("    }")
		f.P("")
		f.P("    fn file(&self) -> Option<crate::Attachment> {")
		f.P("        %s.as_ref().map(|file| crate::Attachment { id: file.id, size: file.size })", file)
		f.P("    }")
		f.P("")
		f.P("    fn set_file(&mut self, file: Option<crate::Attachment>) {")
		f.P("        %s = file.map(|crate::Attachment { id, size }| %s { id, size, ..Default::default() });", file, f.typeOf(large.File))
		f.P("    }")
		f.P("}")
	}
}

// repliedValues returns the records of a reply r that have a large value, each as a mutable reference.
func repliedValues(reply *descriptor.Record) (places []string) {
	if hasLargeValue(reply) {
		places = append(places, "&mut r")
	}
	for _, field := range reply.Values() {
		if hasLargeValue(field.Record) {
			places = append(places, "&mut r."+member(field.Name))
		}
	}
	return places
}

// movesValues reports whether a method without a pager uploads or fetches a large value.
func movesValues(m *descriptor.Method) bool {
	return hasLargeValue(m.Request) || len(repliedValues(m.Reply)) > 0
}

// askWithValues writes the statements that leave the reply in r, with its large values inline.
func (f *file) askWithValues(m *descriptor.Method) {
	places, reply, route := repliedValues(m.Reply), "r", variable(m.Subject().Name)+".as_ref()"
	if len(places) > 0 {
		reply = "mut r"
	}
	if hasLargeValue(m.Request) {
		f.P("        let mut request = request?;")
		f.P("        let mut offer = %s::Offer::take(&mut request);", valuesModule)
		f.P("        let ask = |request| async move { %s.await };", f.ask(m, "request"))
		f.P("        let %s = offer.send(self.0.engine(), %s, request, ask).await?;", reply, f.operationName(m))
	} else {
		f.P("        let %s = %s.await?;", reply, f.ask(m, "request?"))
	}
	for _, place := range places {
		if hasLargeValue(m.Request) {
			f.P("        offer.restore(%s);", place)
		}
		f.P("        %s::fetch_into(self.0.engine(), %s, %s).await?;", valuesModule, route, place)
	}
}
