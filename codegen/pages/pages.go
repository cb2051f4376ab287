// Package pages makes what people read: the reference of messages, limits, errors, selectors, permissions, settings and
// metrics, the description of the admin interface, and the README of each SDK.
package pages

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"text/template"
	"unicode"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/httpapi"
	"github.com/fitzwire/fitz/codegen/model"
	"github.com/fitzwire/fitz/codegen/output"
	"github.com/fitzwire/fitz/sdk-templates/docs"
	"github.com/fitzwire/fitz/sdk-templates/go/runtime/pattern"
)

// Print makes every page of a protocol.
func Print(p *descriptor.Protocol) ([]output.File, error) {
	templates, err := template.New("").Funcs(template.FuncMap{"md": prose, "code": codeSpan, "codes": codeList}).ParseFS(docs.Templates, "*.md.tmpl")
	if err != nil {
		return nil, err
	}
	g := pages{p}
	selectors, err := g.selectors()
	if err != nil {
		return nil, err
	}
	api, err := json.MarshalIndent(g.openAPI(), "", "  ")
	if err != nil {
		return nil, err
	}
	httpAPI, err := httpapi.New(p)
	if err != nil {
		return nil, err
	}
	files := []output.File{{Path: openAPIPath, Origin: output.FromPrinter, Source: "admin", Content: append(api, '\n')}}
	for name, value := range map[string]any{
		"messages": g.messages(), "limits": g.limits(), "errors": g.errors(), "selectors": selectors,
		"permissions": g.permissions(), "settings": p.Spec, "metrics": p.Spec, "telemetry": p, "http": httpAPI,
	} {
		var out bytes.Buffer
		source := name + ".md.tmpl"
		if err := templates.ExecuteTemplate(&out, source, value); err != nil {
			return nil, err
		}
		files = append(files, output.File{Path: "docs/" + name + ".md", Origin: output.FromTemplate, Source: "sdk-templates/docs/" + source,
			Content: tidy(out.Bytes())})
	}
	return files, nil
}

// head is what every page begins with.
type head struct{ Title, Version, Fingerprint string }

func headOf(p *descriptor.Protocol) head {
	return head{p.Title, p.Version, fmt.Sprintf("%016x", p.Fingerprint)}
}

// pages makes the data of the templates.
type pages struct{ *descriptor.Protocol }

// tidy ends the file with one line break and leaves no more than one empty line anywhere.
func tidy(text []byte) []byte {
	for bytes.Contains(text, []byte("\n\n\n")) {
		text = bytes.ReplaceAll(text, []byte("\n\n\n"), []byte("\n\n"))
	}
	return append(bytes.TrimSpace(text), '\n')
}

// prose is markdown in which what is between backticks stays code.
func prose(text string) string {
	parts := strings.Split(oneLine(text), "`")
	if len(parts)%2 == 0 {
		return markdown(text)
	}
	for i, part := range parts {
		if i%2 == 1 {
			parts[i] = codeSpan(part)
		} else {
			parts[i] = escaped(part)
		}
	}
	return strings.Join(parts, "")
}

// markdown is text that means itself in Markdown, also in a cell of a table.
func markdown(text string) string { return escaped(oneLine(text)) }

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

func escaped(text string) string {
	runes := []rune(text)
	var b strings.Builder
	for i, r := range runes {
		switch {
		case strings.ContainsRune("\\`*[]<>|&~$@#!{}", r), r == '_' && !insideWord(runes, i), r == ':' && autolink(runes[:i]), r == '.' && endsWith(runes[:i], "www"):
			b.WriteRune('\\')
		case i == 0 && strings.ContainsRune("-+=", r), r == '.' && digitsBefore(runes[:i]), r == ')' && digitsBefore(runes[:i]):
			b.WriteRune('\\')
		}
		b.WriteRune(r)
	}
	return b.String()
}

// insideWord reports whether letters or digits are on both sides; an underscore is literal there.
func insideWord(runes []rune, i int) bool {
	return i > 0 && i+1 < len(runes) && word(runes[i-1]) && word(runes[i+1])
}

func word(r rune) bool { return r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r) }

// autolink reports whether a colon makes a link of what is in front of it.
func autolink(before []rune) bool {
	return endsWith(before, "http") || endsWith(before, "https") || endsWith(before, "ftp") || endsWith(before, "mailto") || endsWith(before, "xmpp")
}

func endsWith(runes []rune, suffix string) bool {
	return strings.HasSuffix(strings.ToLower(string(runes)), suffix)
}

// digitsBefore reports whether the text begins with digits only, which a dot or bracket would make a numbered list.
func digitsBefore(runes []rune) bool {
	return len(runes) > 0 && !slices.ContainsFunc(runes, func(r rune) bool { return !unicode.IsDigit(r) })
}

// codeSpan is text as code. A table cell ends at a bar even there, so bars are escaped; the fence is longer than any run of backticks
// inside.
func codeSpan(text string) string {
	text = strings.Join(strings.Fields(text), " ")
	if text == "" {
		return ""
	}
	fence := "`"
	for strings.Contains(text, fence) {
		fence += "`"
	}
	if strings.HasPrefix(text, "`") || strings.HasSuffix(text, "`") {
		text = " " + text + " "
	}
	return fence + strings.ReplaceAll(text, "|", `\|`) + fence
}

// grouped is a number with its digits in groups of three.
func grouped(n int64) string {
	digits := strconv.FormatInt(n, 10)
	for i := len(digits) - 3; i > 0; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits
}

// messagesDoc is the data of messages.md.
type messagesDoc struct {
	head
	Rules   []*model.Clause // that the spec states itself
	Domains []domainDoc
	Rows    []rowDoc
	Wire    model.Wire
}

type rowDoc struct {
	Number                                int
	Name, Anchor, Class, Direction, Needs string
}

type domainDoc struct {
	Name, Title, Doc string
	Enums            []enumDoc
	Messages         []messageDoc
}

type enumDoc struct {
	Name, Doc, Type string
	Closed          bool
	Values          []*model.EnumValue
}

type messageDoc struct {
	Number            int
	Name, Anchor, Doc string
	Facts             []string
	Values            []valueDoc
}

type valueDoc struct {
	Heading, Sizes string
	Fields         []fieldDoc
	Example        []exampleDoc
}

type fieldDoc struct{ Offset, Size, Path, Type, Bound, Presence, Doc string }

type exampleDoc struct{ Hex, Text string }

func (g pages) messages() messagesDoc {
	out := messagesDoc{head: headOf(g.Protocol), Wire: g.Wire}
	for _, d := range g.Domains {
		out.Domains = append(out.Domains, g.domain(d))
	}
	out.Rules = slices.DeleteFunc(slices.Clone(g.Spec.Clauses), func(c *model.Clause) bool { return c.Doc == "" })
	for r := range g.All() {
		if op := r.Operation; r.Part == descriptor.RequestPart {
			out.Rows = append(out.Rows, rowDoc{op.Number, r.Path, anchor(r.Path), "request", "client → broker, and its reply", codeSpan(op.Needs)})
		}
		if m := r.Message; m != nil {
			out.Rows = append(out.Rows, rowDoc{m.Number, r.Path, anchor(r.Path), m.Class, directionWords[m.Direction], codeSpan(m.Needs)})
		}
	}
	slices.SortStableFunc(out.Rows, func(a, b rowDoc) int { return cmp.Compare(a.Number, b.Number) })
	return out
}

var directionWords = map[string]string{"to_broker": "client → broker", "to_client": "broker → client", "both": "both"}

// anchor is the name by which a part of a document is linked.
func anchor(parts ...string) string {
	return strings.NewReplacer("_", "-", ".", "-").Replace(strings.Join(parts, "-"))
}

func (g pages) domain(d *descriptor.Domain) domainDoc {
	out := domainDoc{Name: d.Name, Title: descriptor.Capital(d.Name), Doc: descriptor.Sentence(d.Doc)}
	for _, e := range d.Enums {
		out.Enums = append(out.Enums, enumDoc{e.Name, descriptor.Sentence(e.Doc), e.Type, e.Closed, e.Values})
	}
	for i, r := range d.Records {
		switch r.Part {
		case descriptor.RequestPart:
			m := g.message(r, r.Operation.Number)
			m.Values = append(m.Values, g.value(r, "Request"))
			if !r.Operation.NoReply {
				m.Values = append(m.Values, g.value(d.Records[i+1], "Success"))
			}
			out.Messages = append(out.Messages, m)
		case descriptor.MessagePart:
			m := g.message(r, r.Message.Number)
			m.Values = append(m.Values, g.value(r, ""))
			out.Messages = append(out.Messages, m)
		case descriptor.StructPart:
			m := g.message(r, 0)
			m.Values = append(m.Values, g.value(r, ""))
			out.Messages = append(out.Messages, m)
		}
	}
	return out
}

func (g pages) message(r *descriptor.Record, number int) messageDoc {
	return messageDoc{Number: number, Name: r.Path, Anchor: anchor(r.Path), Doc: descriptor.Sentence(r.Doc), Facts: g.facts(r)}
}

// facts are the lines about who sends a message and what answers it.
func (g pages) facts(r *descriptor.Record) []string {
	var out []string
	add := func(format string, args ...any) { out = append(out, fmt.Sprintf(format, args...)) }
	if m := r.Message; m != nil {
		add("%s, %s", m.Class, directionWords[m.Direction])
		if m.AnsweredBy != "" {
			add("answered by %s", codeSpan(m.AnsweredBy))
		}
		if m.Needs != "" {
			add("needs the capability %s", codeSpan(m.Needs))
		}
		if m.LaterIgnored {
			add("bytes after the last field are ignored")
		}
		if m.Overflow != "" {
			add("if the outbound queue is full: %s", markdown(strings.ReplaceAll(m.Overflow, "_", " ")))
		}
		add("malformed: %s", g.mistake(m.Malformed, r.Domain.Mistakes.Malformed))
	}
	if op := r.Operation; op != nil {
		out = append(out, g.operationFacts(op)...)
	}
	if len(r.Clauses) > 0 {
		add("rules %s", strings.Join(r.Clauses, ", "))
	}
	return out
}

func (g pages) operationFacts(op *descriptor.Operation) []string {
	var out []string
	add := func(format string, args ...any) { out = append(out, fmt.Sprintf(format, args...)) }
	if a := op.Access; a != nil && a.On != "" {
		add("needs %s access to %s (%s)", a.Level, codeSpan(a.On), markdown(a.As))
	} else if a != nil {
		add("needs %s access", a.Level)
	}
	if op.Needs != "" {
		add("needs the capability %s", codeSpan(op.Needs))
	}
	if op.Deferred != nil {
		add("a second reply follows when %s is %s", codeSpan(op.Deferred.Field), codeSpans(op.Deferred.After, " or "))
	}
	if op.Parks {
		add("the request may be parked (long polling)")
	}
	if op.WaitsForWriter {
		add("it waits for another writer of its route")
	}
	if op.Priority {
		add("SDKs send it in the priority window")
	}
	if op.MayOvertake {
		add("it may overtake earlier requests")
	}
	if !op.DelaysDrain {
		add("a draining client does not wait for its reply")
	}
	if op.NoReply {
		add("success has no reply")
	}
	if op.ReadOnly {
		add("read-only")
	}
	if len(op.Idempotent) > 0 {
		add("idempotent for equal %s", codeSpans(op.Idempotent, ", "))
	}
	add("malformed: %s; bad route or selector: %s; denied: %s; not accepted: %s", g.mistake(op.Mistakes.Malformed, ""), g.mistake(op.Mistakes.Route, ""),
		g.mistake(op.Mistakes.Denied, ""), g.mistake(op.Mistakes.NotAccepted, ""))
	if len(op.Errors) > 0 {
		add("errors: %s", g.codes(op.Operation.Errors))
	}
	add("errors use the %s form", codeSpan(op.Envelope))
	return out
}

func (g pages) mistake(own, domain string) string {
	switch mistake := cmp.Or(own, domain); {
	case mistake == "":
		return "—"
	case mistake == "drop":
		return "dropped and counted"
	case strings.HasPrefix(mistake, "close:"):
		return "the session is closed, " + codeSpan(strings.TrimPrefix(mistake, "close:"))
	default:
		return g.codes([]string{mistake})
	}
}

func (g pages) codes(names []string) string {
	out := make([]string, 0, len(names))
	for _, name := range names {
		if e := g.Error(name); e != nil {
			out = append(out, fmt.Sprintf("%d %s", e.Code, codeSpan(name)))
		}
	}
	return strings.Join(out, ", ")
}

func codeSpans(words []string, between string) string {
	out := make([]string, 0, len(words))
	for _, w := range words {
		out = append(out, codeSpan(w))
	}
	return strings.Join(out, between)
}

func (g pages) value(r *descriptor.Record, heading string) valueDoc {
	out := valueDoc{Heading: heading, Sizes: fmt.Sprintf("%s to %s bytes:", grouped(int64(r.Smallest)), grouped(int64(r.Largest)))}
	if r.Smallest == r.Largest {
		out.Sizes = grouped(int64(r.Smallest)) + " bytes:"
	}
	t := fieldTable{g: g, fixed: true}
	if r.Part == descriptor.ReplyPart {
		t.row("status", "u8", "1", "0", "", "Envelope status.", 1, 1)
	}
	t.record(r, "")
	out.Fields = t.rows
	for _, piece := range g.Example(r) {
		if len(piece.Raw) > 0 {
			out.Example = append(out.Example, exampleDoc{hexWords(piece.Raw), piece.Path + ": " + piece.Text})
		}
	}
	return out
}

// hexWords is bytes in hex, at most sixteen of them in one word.
func hexWords(raw []byte) string {
	var words []string
	for chunk := range slices.Chunk(raw, 16) {
		words = append(words, hex.EncodeToString(chunk))
	}
	return strings.Join(words, " ")
}

// fieldTable is the layout table of one value.
type fieldTable struct {
	g      pages
	rows   []fieldDoc
	offset int
	fixed  bool // the offset is the same in every value
}

func (t *fieldTable) row(path, typ, size, bound, presence, text string, least, most int) {
	offset := "…"
	if t.fixed {
		offset = strconv.Itoa(t.offset)
	}
	t.rows = append(t.rows, fieldDoc{offset, size, path, typ, bound, presence, markdown(descriptor.Sentence(text))})
	t.fixed = t.fixed && least == most && presence == ""
	t.offset += least
}

func (t *fieldTable) record(r *descriptor.Record, prefix string) {
	for _, f := range r.Fields {
		t.field(f, prefix+f.Name)
	}
}

func (t *fieldTable) field(f *descriptor.Field, path string) {
	presence := t.g.presenceWords(f)
	if f.Presence.Kind == model.Flagged || f.Presence.Kind == model.TailFlagged {
		flag := ""
		if f.Presence.Kind == model.TailFlagged {
			flag = "iff bytes remain"
		}
		t.row(path+" present", "bool8", "1", "", flag, "Whether "+f.Name+" follows", 1, 1)
	}
	switch f.Kind {
	case descriptor.Structure, descriptor.Choice:
		t.part(f, path, presence)
	case descriptor.List:
		t.list(f, path, presence)
	default:
		least, most := f.ValueSizes()
		t.row(path, typeWords(f), t.g.sizeWords(f, least, most), t.g.boundWords(f), presence, f.Doc, least, most)
	}
}

func (t *fieldTable) part(f *descriptor.Field, path, presence string) {
	if f.Length != 0 {
		width := f.Length / 8
		t.row(path+" length", f.Field.Length, strconv.Itoa(width), t.g.boundWords(f), presence, "Bytes of "+f.Name, width, width)
	}
	if f.Kind == descriptor.Choice {
		t.choice(f, path, presence)
		return
	}
	wasFixed := t.fixed
	t.fixed = t.fixed && presence == ""
	for _, inner := range f.Record.Fields {
		t.fieldWith(inner, path+"."+inner.Name, presence)
	}
	t.fixed = t.fixed && wasFixed && presence == "" && f.Length == 0
}

// fieldWith adds a field of a part, which is present when the part is.
func (t *fieldTable) fieldWith(f *descriptor.Field, path, presence string) {
	start := len(t.rows)
	t.field(f, path)
	for i := start; i < len(t.rows) && presence != ""; i++ {
		t.rows[i].Presence = strings.Trim(presence+", "+t.rows[i].Presence, ", ")
	}
}

func (t *fieldTable) choice(f *descriptor.Field, path, presence string) {
	width := f.Record.Tag / 8
	t.row(path+" kind", "u"+strconv.Itoa(f.Record.Tag), strconv.Itoa(width), "", presence, f.Record.Doc, width, width)
	for _, form := range f.Record.Forms {
		t.fixed = false
		for _, inner := range form.Record.Fields {
			t.fieldWith(inner, path+"."+inner.Name, fmt.Sprintf("kind %d", form.Value))
		}
	}
	t.fixed = false
}

func (t *fieldTable) list(f *descriptor.Field, path, presence string) {
	switch f.Form {
	case "flagged":
		t.row(path+" more", "bool8", "1", t.g.boundWords(f), "before each item, 0 at the end", f.Doc, 1, 1)
	case "until_end":
		t.fixed = false
	default:
		t.row(path+" count", f.Field.Count, strconv.Itoa(f.Frame()), t.g.boundWords(f), presence, f.Doc, f.Frame(), f.Frame())
	}
	t.fixed = false
	t.fieldWith(f.Elem, path+"[]", "each item")
	t.fixed = false
}

// typeWords returns a field's type, with the unit of a duration or a time.
func typeWords(f *descriptor.Field) string {
	if unit := timeWords[cmp.Or(f.Format, f.Unit)]; unit != "" {
		return bareTypeWords(f) + ", " + unit
	}
	return bareTypeWords(f)
}

func bareTypeWords(f *descriptor.Field) string {
	switch f.Kind {
	case descriptor.Boolean:
		return "bool8"
	case descriptor.Text:
		return map[bool]string{true: "UTF-8", false: "str"}[f.Presence.Kind == model.Rest]
	case descriptor.Enumeration:
		return f.Enum.Type + " " + codeSpan(f.Enum.Name)
	}
	return f.Type
}

// timeWords has the unit of a duration or a time, by the field's format or unit.
var timeWords = map[string]string{
	"s": "seconds", "ms": "milliseconds", "unix_ms": "Unix time in milliseconds", "rfc3339_ms": "RFC 3339 time with milliseconds",
}

func (g pages) sizeWords(f *descriptor.Field, least, most int) string {
	switch {
	case least == most:
		return strconv.Itoa(least)
	case f.Presence.Kind == model.Rest:
		return "n"
	}
	return strconv.Itoa(least) + " + n"
}

// boundWords reports what the field may hold.
func (g pages) boundWords(f *descriptor.Field) string {
	var out []string
	switch {
	case f.Const != nil:
		out = append(out, "= "+fmt.Sprint(f.Const.Value))
	case f.Above == "clamp" && f.Max != nil:
		out = append(out, "≤ "+limitWords(f.Max)+", clamped")
	case f.Min != nil && f.Max != nil:
		out = append(out, limitWords(f.Min)+" to "+limitWords(f.Max))
	case f.Max != nil:
		out = append(out, "≤ "+limitWords(f.Max))
	case f.Min != nil:
		out = append(out, "≥ "+limitWords(f.Min))
	}
	if f.Nonzero {
		out = append(out, "≠ 0")
	}
	if f.Default != nil && f.Default.Bound != nil {
		out = append(out, "0 means "+limitWords(f.Default))
	}
	if f.Bound != nil {
		unit := map[bool]string{true: "items", false: "bytes"}[f.Kind == descriptor.List]
		out = append(out, fmt.Sprintf("≤ %s %s", limitWords(&descriptor.Limit{Value: uint64(f.Bound.Default), Bound: f.Bound}), unit))
	}
	if f.Bytes != nil {
		out = append(out, fmt.Sprintf("≤ %s bytes", limitWords(&descriptor.Limit{Value: uint64(f.Bytes.Default), Bound: f.Bytes})))
	}
	if f.Above == "cut" {
		out = append(out, "truncated by the sender")
	}
	return strings.Join(out, ", ")
}

func limitWords(l *descriptor.Limit) string {
	if l.Negative || l.Decimal != "" {
		return l.Literal()
	}
	if l.Bound == nil {
		return grouped(int64(l.Value))
	}
	words := codeSpan(l.Bound.Name) + " " + grouped(l.Bound.Default)
	if len(l.Bound.Minus) > 0 {
		words += " less " + codeSpans(l.Bound.Minus, " and ")
	}
	return words
}

// presenceWords reports when the field is on the wire; nothing when it always is.
func (g pages) presenceWords(f *descriptor.Field) string {
	switch f.Presence.Kind {
	case model.Flagged, model.TailFlagged:
		return "iff the flag is 1"
	case model.Tail:
		if f.Default != nil {
			return "iff bytes remain, else " + f.Default.Literal()
		}
		return "iff bytes remain"
	case model.Rest:
		return "all remaining bytes"
	case model.PresentWhen:
		if f.Bit != nil {
			return fmt.Sprintf("iff %s has bit %d", codeSpan(f.When.Name), f.Bit.Bit)
		}
		return "iff " + codeSpan(f.When.Name) + " is 1"
	}
	return ""
}

// limitsDoc is the data of limits.md.
type limitsDoc struct {
	head
	Bounds []boundDoc
	Shares []shareDoc
}

// shareDoc is a broker-wide limit that a client can fill. Reason is empty if it has shares.
type shareDoc struct{ Name, Reason string }

type boundDoc struct {
	Name, Default, Unit, Scope, ChosenBy, Beyond, Reaction, Because string
	Changeable                                                      bool
}

func (g pages) limits() limitsDoc {
	out := limitsDoc{head: headOf(g.Protocol)}
	for _, b := range g.Bounds {
		def := grouped(b.Default)
		for _, name := range b.Minus {
			def += " − bytes of " + codeSpan(name)
		}
		if b.OperatorMayChange && b.Least != 1 {
			def += ", from " + grouped(b.Least)
		}
		out.Bounds = append(out.Bounds, boundDoc{b.Name, def, b.Unit, b.Scope, b.ChosenBy, b.Beyond, strings.ReplaceAll(b.Reaction, "_", " "), b.Because, b.OperatorMayChange})
		if b.Share || b.NoShare != "" {
			out.Shares = append(out.Shares, shareDoc{b.Name, b.NoShare})
		}
	}
	return out
}

// errorsDoc is the data of errors.md.
type errorsDoc struct {
	head
	Codes     []codeDoc
	Local     []localDoc
	Classes   []*model.ErrorClass
	Envelopes []envelopeDoc
	Texts     []*model.FixedText
	Reasons   []*model.ReasonTable
	Closes    []*model.CloseReason
	Forms     []*model.AnswerForm
	Requests  []requestErrorsDoc
}

type codeDoc struct {
	*model.ErrorCode
	Text string
}

type localDoc struct {
	*model.LocalError
	Reasons string
}

type envelopeDoc struct {
	Name, Doc, Fields string
	Status            uint8
}

func (g pages) errors() errorsDoc {
	out := errorsDoc{head: headOf(g.Protocol), Classes: g.Classes, Texts: g.Wire.FixedTexts, Closes: g.Wire.CloseReasons}
	out.Forms, out.Requests = g.Wire.Forms, g.requestErrors()
	for _, e := range g.Errors {
		out.Codes = append(out.Codes, codeDoc{e, descriptor.Dotted(e.Name)})
	}
	slices.SortStableFunc(out.Codes, func(a, b codeDoc) int { return cmp.Compare(a.Code, b.Code) })
	for _, l := range g.Local {
		out.Local = append(out.Local, localDoc{l, strings.Join(l.Reasons, ", ")})
	}
	for _, e := range g.Wire.Envelopes {
		var fields []string
		for _, f := range e.Fields {
			fields = append(fields, codeSpan(f.Name)+" "+f.Type)
		}
		out.Envelopes = append(out.Envelopes, envelopeDoc{e.Name, e.Doc, strings.Join(fields, ", "), e.Status})
	}
	for _, d := range g.Domains {
		out.Reasons = append(out.Reasons, d.Reasons...)
	}
	return out
}

// selectorsDoc is the data of selectors.md.
type selectorsDoc struct {
	head
	Separator, SegmentSeparator, One, Many   string
	Bytes, BytesName, Segments, SegmentsName string
	Schemes                                  []schemeRow
	Reasons                                  []reasonRow
	Masks                                    []maskTable
}

type schemeRow struct{ Name, Depth, Segments, Notes, Clauses string }

type reasonRow struct {
	Step                     int
	Name, Doc, Fixed, Clause string
}

type maskTable struct {
	Depth  int
	Shapes []maskRow
}

type maskRow struct{ Shape, Masks string }

func (g pages) selectors() (selectorsDoc, error) {
	r := g.Routes
	out := selectorsDoc{head: headOf(g.Protocol), Separator: r.Separator, SegmentSeparator: r.SegmentSeparator, One: r.One, Many: r.Many, BytesName: r.Bytes, SegmentsName: r.Segments}
	out.Bytes, out.Segments = grouped(g.Bound(r.Bytes).Default), grouped(g.Bound(r.Segments).Default)
	for _, s := range r.Schemes {
		out.Schemes = append(out.Schemes, g.schemeRow(s))
	}
	for i, reason := range r.Reasons {
		fixed := ""
		if t := g.FixedText(reason.FixedText); t != nil {
			fixed = t.Text
		}
		out.Reasons = append(out.Reasons, reasonRow{i + 1, reason.Name, reason.Doc, fixed, reason.Clause})
	}
	for _, depth := range g.depths() {
		table, err := g.maskTable(depth)
		if err != nil {
			return out, err
		}
		out.Masks = append(out.Masks, table)
	}
	return out, nil
}

func (g pages) schemeRow(s *model.Scheme) schemeRow {
	row := schemeRow{Name: s.Name, Depth: strconv.Itoa(s.Depth), Segments: strings.Join(s.Segments, ", "), Clauses: strings.Join(s.Clauses, ", ")}
	if s.Depth == 0 {
		row.Depth = "1 to " + codeSpan(g.Routes.Segments)
	}
	var notes []string
	if s.Schemeless {
		notes = append(notes, "the scheme is added to a route without "+codeSpan(g.Routes.Separator))
	}
	if len(s.Reserved) > 0 {
		notes = append(notes, fmt.Sprintf("from segment %d on %s are reserved", s.ReservedFrom+1, codeSpans(s.Reserved, " and ")))
	}
	if len(s.Shapes) > 0 {
		notes = append(notes, "selectors only of the shapes "+codeSpans(s.Shapes, ", "))
	}
	row.Notes = strings.Join(notes, "; ")
	return row
}

// depths are the fixed depths of the schemes, smallest first.
func (g pages) depths() []int {
	var out []int
	for _, s := range g.Routes.Schemes {
		if s.Depth > 0 && !slices.Contains(out, s.Depth) {
			out = append(out, s.Depth)
		}
	}
	slices.Sort(out)
	return out
}

// maskTable lists every shape of literals and "**" with room for the "**", and what the runtime makes of it.
func (g pages) maskTable(depth int) (maskTable, error) {
	out := maskTable{Depth: depth}
	grammar := pattern.Grammar{Scheme: "x", Depth: depth, MaxBytes: int(g.Bound(g.Routes.Bytes).Default), MaxSegments: int(g.Bound(g.Routes.Segments).Default)}
	for literals := range depth {
		for gaps := 1; gaps < 1<<(literals+1); gaps++ {
			path := shape(literals, gaps, g.Routes.Many, g.Routes.SegmentSeparator)
			selector, err := grammar.ParseSelector("x" + g.Routes.Separator + path)
			if err != nil {
				return out, fmt.Errorf("shape %s: %w", path, err)
			}
			var masks []string
			for _, m := range selector.Masks() {
				masks = append(masks, codeSpan(m.String()))
			}
			out.Shapes = append(out.Shapes, maskRow{path, strings.Join(masks, " · ")})
		}
	}
	return out, nil
}

// shape is so many literals with "**" in the gaps whose bits are set.
func shape(literals, gaps int, many, separator string) string {
	var segments []string
	for i := range literals + 1 {
		if gaps&(1<<i) != 0 {
			segments = append(segments, many)
		}
		if i < literals {
			segments = append(segments, string(rune('a'+i)))
		}
	}
	return strings.Join(segments, separator)
}
