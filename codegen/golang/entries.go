package golang

import (
	"fmt"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/model"
	"github.com/fitzwire/fitz/codegen/output"
)

// entryFiles generates what the outbox and the commit builder do with each field of a queue's entry, so that a new job
// option needs no edit of them.
func entryFiles(p *descriptor.Protocol) ([]output.File, error) {
	entry, batch := p.Part("queue", "entry"), p.Operation("queue", "enqueue_batch")
	if entry == nil || batch == nil {
		return nil, nil
	}
	g := newLines(p, sdkNamesPath)
	typ := g.use(wirePath, g.typeName(entry))

	g.P("\n// EntryBytes returns the length of all strings and bytes of an entry.")
	g.P("func EntryBytes(e *%s) (size int) {", typ)
	g.addSizes(entry.Values(), "e", false)
	g.P("return size\n}")

	g.P("\n// EntrySize returns at least what an entry adds to the size of a batch.")
	g.P("func EntrySize(e *%s) (size int) {", typ)
	g.addSizes(entry.Fields, "e", true)
	for _, f := range entry.Later {
		// At worst the field alone brings its carrier's element, the carrier, and the flags in front of that.
		g.P("if e.Has%s {\nsize += %d", g.fieldName(f), indexBytes+len(entry.Later)+countBytes+len(batch.Request.Fields))
		g.addSize(f, "e."+g.fieldName(f), true)
		g.P("}")
	}
	g.P("return size\n}")

	g.P("\n// EntryNeeds returns the capabilities that the later fields of an entry need.")
	g.P("func EntryNeeds(e *%s) (needs %s) {", typ, g.use(wirePath, "Capabilities"))
	for _, f := range entry.Later {
		g.P("if e.Has%s {\nneeds |= wire.Cap%s\n}", g.fieldName(f), g.exported(f.Needs))
	}
	g.P("return needs\n}")

	g.P("\n// CloneEntry returns a copy of an entry that shares no memory with it.")
	g.P("func CloneEntry(e *%s) %[1]s {\nreturn %s\n}", typ, g.copyRecord(entry, entry, "e"))
	if _, send := p.CommitSend(); send != nil {
		g.P("\n// SendPart returns a copy of an entry as the part of a commit, without its route.")
		g.P("func SendPart(e *wire.%s) wire.%s {", g.typeName(entry), g.typeName(send))
		g.P("return %s\n}", g.copyRecord(entry, send, "e"))
	}
	file, err := g.render("entries.go")
	return []output.File{file}, err
}

// Bytes of a carrier's index, and at most of a count or length.
const indexBytes, countBytes = 4, 4

// addSizes writes the statements that add the fields of the struct x to size, as if all were present.
func (g *lines) addSizes(fields []*descriptor.Field, x string, framing bool) {
	for _, f := range fields {
		if framing && f.Presence.Kind == model.Flagged {
			g.P("size++")
		}
		g.addSize(f, x+"."+g.fieldName(f), framing)
	}
}

// addSize writes the statements that add the strings and bytes of x to size, and with framing everything else.
func (g *lines) addSize(f *descriptor.Field, x string, framing bool) {
	fixed := countBytes
	switch f.Kind {
	case descriptor.Text, descriptor.Blob, descriptor.Route:
		g.P("size += len(%s)", x)
	case descriptor.Structure:
		fixed = f.Length / 8
		g.addSizes(f.Record.Fields, x, framing)
	case descriptor.List:
		i := fmt.Sprint("i", strings.Count(x, "["))
		if hasContent(f.Elem) {
			g.P("for %s := range %s {", i, x)
			g.addSize(f.Elem, x+"["+i+"]", framing)
			g.P("}")
		} else if framing {
			g.P("size += len(%s) * %d", x, f.Elem.Largest)
		}
		if framing && f.Form == "flagged" {
			g.P("size += len(%s)", x)
		}
	case descriptor.Boolean:
		fixed = 1
	default:
		fixed, _ = f.ValueSizes() // an entry is a public type, so it has no union and no UUID
	}
	if framing && fixed > 0 {
		g.P("size += %d", fixed)
	}
}

// hasContent reports whether a value is or contains a string, bytes or a list.
func hasContent(f *descriptor.Field) bool {
	if f.Kind == descriptor.Structure {
		return slices.ContainsFunc(f.Record.Fields, hasContent)
	}
	return f.Kind != descriptor.Number && f.Kind != descriptor.Real && f.Kind != descriptor.Boolean && f.Kind != descriptor.Enumeration
}

// copyRecord returns a literal of one record with copies of the fields that x, which is of another, has too.
func (g *lines) copyRecord(from, to *descriptor.Record, x string) string {
	text := g.use(wirePath, g.typeName(to)) + "{\n"
	for _, f := range from.Values() {
		same := to.Value(f.Name)
		text += fmt.Sprintf("%s: %s,\n", g.fieldName(same), g.copyValue(f, same, x+"."+g.fieldName(f)))
		if hasFlag(f) {
			text += fmt.Sprintf("Has%s: %s.Has%s,\n", g.fieldName(same), x, g.fieldName(f))
		}
	}
	return text + "}"
}

// copyValue returns a copy of x in the type of another field. Each domain has its own structs and enumerations.
func (g *lines) copyValue(from, to *descriptor.Field, x string) string {
	switch from.Kind {
	case descriptor.Blob:
		return g.use("slices", "Clone") + "(" + x + ")"
	case descriptor.Enumeration:
		return g.wireType(to) + "(" + x + ")"
	case descriptor.Structure:
		return g.copyRecord(from.Record, to.Record, x)
	case descriptor.List:
		return fmt.Sprintf("%s(%s, func(one %s) %s {\nreturn %s\n})",
			g.use(sdkNamesPath, "Convert"), x, g.wireType(from.Elem), g.wireType(to.Elem), g.copyValue(from.Elem, to.Elem, "one"))
	}
	return x
}
