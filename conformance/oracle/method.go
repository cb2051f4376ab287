package oracle

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"
	"time"
)

// method is an operation whose method is generated in every SDK.
type method struct {
	name           string // in SDKs
	request, reply *message
	errors         []string
	needs          string
	resultNeeds    string   // the capability that this method needs for its result, although its operation does not
	omits          []string // reply fields that its result lacks
	takes          *layout  // the struct that stands for the whole request; may be nil
	returns        string
	paged          paging
	parks          bool // it is a long poll; a write that waits for another writer is in flight until its PARKED
}

// paging names the fields of a listing. All are empty for any other operation.
type paging struct{ by, size, items, next, more string }

// presentation is how generated methods show a struct.
type presentation struct {
	isMap            bool
	optional, asBool []string
}

// methods reads the generated methods of an operation.
func (l *loader) methods(name string, op node, request, reply *message) {
	if !op.get("method").has() {
		return
	}
	m := methodOf(cmp.Or(op.get("sdk_name").str(), name), op.get("method"), op, request, reply)
	if push := op.get("registers"); push.has() {
		l.spec.subscriptions = append(l.spec.subscriptions, subscription{m, request.domain.name + "." + push.str()})
		return
	}
	l.spec.methods = append(l.spec.methods, m)
	for other, keys := range op.get("other_methods").pairs() {
		l.spec.methods = append(l.spec.methods, methodOf(other, keys, op, request, reply))
	}
}

func methodOf(name string, keys, op node, request, reply *message) method {
	d := request.domain
	paged := func(key string) string { return op.get("paged", key).str() }
	return method{
		name: d.name + "." + name, request: request, reply: reply,
		errors: op.get("errors").texts(), needs: op.get("needs").str(),
		parks:       op.get("parks").yes() && !op.get("waits_for_writer").yes(),
		resultNeeds: keys.get("needs").str(), omits: keys.get("omits").texts(),
		takes: d.structs[keys.get("takes").str()], returns: keys.get("returns").str(),
		paged: paging{paged("by"), paged("size"), paged("items"), paged("next"), paged("more")},
	}
}

// Methods returns the cases of every generated method, as the variable $methods of scenarios has them.
func (s *Spec) Methods() []any {
	var all []any
	for _, m := range s.methods {
		request := s.example(m.request)
		var calls, supported, unsupported, invalid []any
		requests := 0
		for _, x := range m.exchanges(s) {
			call := m.call(x.request, x.replies)
			calls, requests = append(calls, call), requests+len(x.replies)
			if missing := m.missingCapability(s, x.request); missing != "" {
				unsupported = append(unsupported, map[string]any{"values": call["values"], "capability": missing})
			} else {
				supported = append(supported, call)
			}
		}
		for _, bad := range invalidVariants(m.boundedInputs(), request, m.request.domain) {
			invalid = append(invalid, m.arguments(bad))
		}
		all = append(all, map[string]any{
			"name": m.name, "message": m.request.name, "values": m.arguments(request), "requests": uint64(requests),
			"calls": calls, "refusals": m.refusals(s), "invalid": invalid, "stuck": m.stuck(request, s.example(m.reply)),
			"supported": supported, "unsupported": unsupported,
		})
	}
	return all
}

// refusals returns the errors of the operation as a driver reports them.
func (m method) refusals(s *Spec) (all []any) {
	for _, name := range m.errors {
		e, _ := s.Error(name)
		all = append(all, map[string]any{"code": e.Text, "number": uint64(e.Number), "class": e.Class, "retry": e.Retry})
	}
	return all
}

// inputs returns the request fields that a caller sets.
func (m method) inputs() *layout {
	if m.takes != nil {
		return m.takes
	}
	return &layout{fields: slices.DeleteFunc(m.request.layout.values(), func(f *field) bool {
		return f.name == m.paged.by || f.name == m.paged.size || f.filledBySDK()
	})}
}

// boundedInputs is inputs without a value that travels as a file if it exceeds its bound.
func (m method) boundedInputs() *layout {
	mayBeLarge := func(f *field) bool {
		file := m.request.layout.find(f.name + "_file")
		return file != nil && file.filledBySDK()
	}
	return &layout{fields: slices.DeleteFunc(m.inputs().values(), mayBeLarge)}
}

// requests returns the variants of a full request: itself, the least that can be sent, and that with each option alone.
// An option whose zero is a value of its own is also sent as zero.
func (m method) requests(full Value) []Value {
	inputs := m.inputs()
	least := bare(inputs, full, emptyLists)
	out := []Value{full, least, bare(inputs, full, keepLists)}
	for _, f := range inputs.values() {
		if f.presence == always {
			continue
		}
		for _, value := range f.settings(full[f.name]) {
			out = append(out, with(least, f.name, value))
		}
	}
	return out
}

// replies returns the replies to one variant of the request. The first variant gets everything, and two pages.
func (m method) replies(full Value, variant int) []Value {
	last := bare(m.reply.layout, full, lists(variant == 1))
	switch {
	case variant > 0:
		return []Value{last}
	case m.paged.by == "":
		return []Value{full}
	}
	return []Value{full, last}
}

// call returns one case: the arguments and result as a driver has them, and the requests and replies on the wire.
func (m method) call(request Value, replies []Value) map[string]any {
	sent := matcher(m.inputs(), request)
	if size := m.request.layout.find(m.paged.size); size != nil {
		sent[size.name] = size.largest
	}
	var exchanges []any
	cursor := any(absent)
	for _, reply := range replies {
		if m.paged.by != "" {
			sent = with(sent, m.paged.by, cursor)
			cursor = reply[m.paged.next]
		}
		exchanges = append(exchanges, map[string]any{"request": plain(sent), "reply": plain(reply)})
	}
	return map[string]any{
		"name": m.name, "message": m.request.name, "values": m.arguments(request), "exchanges": exchanges, "result": m.result(replies),
	}
}

// stuck returns, for a listing, a reply that would make a pager ask for the same page for ever.
func (m method) stuck(request, reply Value) []any {
	if m.paged.by == "" {
		return nil
	}
	return []any{map[string]any{"values": m.arguments(request), "reply": plain(reply)}}
}

func (m method) arguments(request Value) map[string]any {
	values := publicFields(m.inputs(), request, asArgument)
	if m.takes != nil {
		return map[string]any{m.takes.name: values}
	}
	return values
}

// result returns the matcher of what the method returns.
func (m method) result(replies []Value) any {
	l := m.reply.layout
	switch {
	case m.paged.by != "":
		items := []any{}
		for _, reply := range replies {
			items = append(items, public(l.find(m.paged.items), reply[m.paged.items], asResult).([]any)...)
		}
		return items
	case m.returns != "":
		return publicFields(l, replies[0], asResult)[m.returns]
	case len(l.values()) == 0:
		return absent
	}
	return m.resultFields(replies[0])
}

// resultFields returns the matcher of a result type. A method that needs a field's capability shows
// its absence as zero.
func (m method) resultFields(reply Value) map[string]any {
	l := m.reply.layout
	for _, f := range l.values() {
		if reply[f.name] == nil && m.resultNeeds != "" && f.needs == m.resultNeeds && f.zeroMeansAbsent() {
			reply = with(reply, f.name, f.shownZero())
		}
	}
	fields := publicFields(l, reply, asResult)
	for _, name := range m.omits {
		fields[name] = absent
	}
	return fields
}

// missingCapability returns a pattern of the capabilities that a request needs and the oldest supported broker lacks.
// It is empty if there are none.
func (m method) missingCapability(s *Spec, request Value) string {
	return strings.Join(slices.DeleteFunc(m.capabilities(request), s.isRequired), "|")
}

// capabilities returns what a request needs for its operation, its options and the later fields of its items.
func (m method) capabilities(request Value) []string {
	needs := []string{m.needs, m.resultNeeds}
	request = withCarriers(m.request.layout, request)
	for _, f := range m.request.layout.fields {
		if request[f.name] != nil {
			needs = append(needs, f.needs)
		}
	}
	return slices.DeleteFunc(needs, func(name string) bool { return name == "" })
}

// filledBySDK reports whether a field names payloads that travel in blocks, which a method's caller never sees.
func (f *field) filledBySDK() bool {
	return f.format == "files" || f.format == "upload" || f.format == "large_value"
}

// example returns a value with every field but the files, none of them the zero of its type. Its bytes are text.
func (s *Spec) example(m *message) Value {
	return (&maker{s: s}).distinct(m.layout, m.domain, 0)
}

// distinct is a full value whose neighbouring fields and list items differ, so that a swap shows.
func (k *maker) distinct(l *layout, d *domain, offset int) Value {
	v := Value{}
	for i, f := range l.values() {
		if !f.filledBySDK() {
			v[f.name] = k.distinctValue(f, d, offset+i)
		}
	}
	return v
}

func (k *maker) distinctValue(f *field, d *domain, index int) any {
	switch {
	case f.kind == boolKind:
		return true
	case f.kind == bytesKind:
		return []byte(sampleText(f, index))
	case f.kind == partKind:
		return k.distinct(f.part, d, index)
	case f.kind == listKind && f.bound != nil && f.bound.value < 2:
		return []any{k.distinctValue(f.elem, d, 0)}
	case f.kind == listKind:
		return []any{k.distinctValue(f.elem, d, 0), k.distinctValue(f.elem, d, 1)}
	case f.enum != nil:
		return f.enum.lastReturned
	case f.format == "unix_ms": // past for the real and the virtual clock, so that an outbox accepts it as run_at
		return uint64(1_693_456_000_123 + index)
	}
	return k.sample(f, index, d)
}

// lists is whether bare empties the lists that are always present.
type lists bool

const (
	emptyLists lists = true
	keepLists  lists = false
)

// bare returns a value without anything that may be left out, at any depth, and with every bool false.
func bare(l *layout, full Value, empty lists) Value {
	v := Value{}
	for _, f := range l.values() {
		switch {
		case f.presence != always && f.presence != rest:
		case slices.Contains(l.shown.optional, f.name):
			v[f.name] = f.zero()
		default:
			v[f.name] = bareValue(f, full[f.name], empty)
		}
	}
	return v
}

func bareValue(f *field, full any, empty lists) any {
	switch f.kind {
	case boolKind:
		return false
	case partKind:
		return bare(f.part, full.(Value), empty)
	case listKind:
		if empty {
			return []any{}
		}
		return []any{bareValue(f.elem, full.([]any)[0], empty)}
	}
	return full
}

// invalidVariants returns copies of a value that a method must reject, each with one invalid field at some depth.
func invalidVariants(l *layout, good Value, d *domain) (out []Value) {
	for _, f := range l.values() {
		if f.isFraction {
			continue
		}
		for _, bad := range invalidValues(f, good[f.name], d) {
			out = append(out, with(good, f.name, bad))
		}
	}
	return out
}

// milliseconds is a duration that is no whole number of its field's unit.
type milliseconds uint64

func invalidValues(f *field, good any, d *domain) (out []any) {
	switch f.kind {
	case routeKind:
		return []any{d.scheme.name + "://"}
	case realKind:
		return []any{math.NaN(), f.reals.below(), f.reals.above()}
	case signedKind:
		return f.invalidSigned()
	case partKind:
		for _, bad := range invalidVariants(f.part, good.(Value), d) {
			out = append(out, bad)
		}
		return out
	case listKind:
		first := good.([]any)[0]
		for _, bad := range invalidValues(f.elem, first, d) {
			out = append(out, []any{bad})
		}
		if f.bound != nil && (f.elem.part == nil || !f.elem.part.shown.isMap) {
			out = append(out, slices.Repeat([]any{first}, int(f.bound.value)+1))
		}
		return out
	case textKind, bytesKind:
		if f.bound != nil && !f.cuts {
			out = append(out, strings.Repeat("x", int(f.bound.value)+1))
		}
		return out
	}
	unit := unitMs[f.unit]
	if unit > 1 && f.fraction == nil {
		out = append(out, milliseconds((f.min+1)*unit-1))
	}
	if unit > 0 && f.width < widths["u64"] {
		out = append(out, 1<<(8*f.width)+f.min) // a valid time if it is cut to the width of the field
	}
	if f.ranged && f.max < f.largestArgument() {
		out = append(out, f.max+1)
	}
	if below := max(f.min, 1) - 1; f.rejectsZero() && (below > 0 || f.sendsZero()) {
		out = append(out, below)
	}
	return out
}

// largestArgument returns a value that the field's argument can hold in every language.
func (f *field) largestArgument() uint64 {
	if unit := unitMs[f.unit]; unit > 0 && f.width == widths["u64"] {
		return uint64(time.Duration(math.MaxInt64).Milliseconds()) / unit
	}
	return 1<<(8*min(f.width, widths["u32"])) - 1
}

// with returns a copy of a value with one field replaced.
func with(v Value, name string, value any) Value {
	v = maps.Clone(v)
	v[name] = value
	return v
}

// plain returns a value made only of the types that scenarios know.
func plain(v any) any {
	switch v := v.(type) {
	case Value:
		out := map[string]any{}
		for name, member := range v {
			out[name] = plain(member)
		}
		return out
	case []any:
		out := []any{}
		for _, member := range v {
			out = append(out, plain(member))
		}
		return out
	}
	return v
}
