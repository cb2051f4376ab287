package rust

import (
	"slices"

	"github.com/fitzwire/fitz/codegen/descriptor"
)

// filesOf returns the list that names a record's large bodies and attachments, or nil.
func filesOf(r *descriptor.Record) *descriptor.Field {
	if i := slices.IndexFunc(r.Fields, (*descriptor.Field).NamesFiles); i >= 0 {
		return r.Fields[i]
	}
	return nil
}

// files writes how the transfers fill and read the items of a domain's lists of files.
func (f *file) files(d *descriptor.Domain) {
	written := map[*descriptor.Record]bool{}
	for _, r := range d.Records {
		list := filesOf(r)
		if list == nil || written[list.Elem.Record] {
			continue
		}
		written[list.Elem.Record] = true
		f.P("")
		f.P("impl crate::transfer::bodies::File for %s {", typeName(list.Elem.Record))
		f.P("    fn new(index: usize, is_body: bool, crate::Attachment { id, size }: crate::Attachment) -> Self {")
		f.P("        Self { index: u32::try_from(index).unwrap_or(u32::MAX), is_body, id, size, ..Self::default() }")
		f.P("    }")
		f.P("")
		f.P("    fn place(&self) -> (usize, bool) {")
		f.P("        (self.index as usize, self.is_body)")
		f.P("    }")
		f.P("")
		f.P("    fn payload(&self) -> crate::Attachment {")
		f.P("        crate::Attachment { id: self.id, size: self.size }")
		f.P("    }")
		f.P("}")
	}
}
