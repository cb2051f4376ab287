package httpapi

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/model"
	"github.com/fitzwire/fitz/internal/httpshape"
)

// Member is a member of a JSON object. It has fields where the broker's table has their Go names.
type Member struct {
	httpshape.Member
	Doc      string
	Title    string // the struct, union or variant that it is
	Children []*Member

	Via      []*descriptor.Field // the inlined fields that lead to it
	Field    *descriptor.Field   // nil unless it is one field
	Millis   *descriptor.Field   // the fraction of a duration
	File     *descriptor.Field   // names the file of a large value
	Form     *descriptor.Form    // of a variant
	Added    bool                // hand-written code has a field with its name
	Closed   bool                // the schema of a reply lists the values of this enumeration, or of the one that has this value
	Fallback string              // the broker's default, for readers
}

// mapper applies a Mapping to one request or reply.
type mapper struct {
	model.Mapping
	spec      *model.Spec
	endpoint  *Endpoint
	section   model.HTTP // of the domain
	isRequest bool

	hasFiles bool
	seen     []string // the keys that name a field or variant
	err      error    // the first one
}

func (x *mapper) fail(format string, args ...any) {
	x.err = cmp.Or(x.err, descriptor.Errorf(x.endpoint.Pos, "%s: %s", x.endpoint.Name, fmt.Sprintf(format, args...)))
}

// resolve returns the members of a record, which may be nil.
func (x *mapper) resolve(r *descriptor.Record) (members []*Member, err error) {
	if r != nil {
		x.hasFiles = slices.ContainsFunc(r.Fields, (*descriptor.Field).NamesFiles)
		members = x.object(r, "", nil)
	}
	for _, added := range x.Add {
		members = append(members, x.added(added))
	}
	x.checkNames(members)
	named := slices.Concat(x.Hide, x.Inline, x.Optional, x.Require)
	for _, pair := range slices.Concat(x.Rename, x.Negate, x.Defaults, x.Fixed, x.Describe) {
		named = append(named, pair.Key)
	}
	for _, name := range named {
		if !slices.Contains(x.seen, name) {
			x.fail("there is no field %s", name)
		}
	}
	return members, x.err
}

func (x *mapper) checkNames(members []*Member) {
	taken := map[string]bool{}
	for _, m := range members {
		for _, suffix := range m.Suffixes() {
			if taken[m.Name+suffix] {
				x.fail("two members are named %s; rename one in the key http", m.Name+suffix)
			}
			taken[m.Name+suffix] = true
		}
		x.checkNames(m.Children)
	}
}

// key is how a Mapping names a field: NAME in the outermost object, and PARENT.NAME below it.
type key string

func (x *mapper) keyOf(parent, name string) key {
	if parent != "" {
		name = parent + "." + name
	}
	x.seen = append(x.seen, name)
	return key(name)
}

func (k key) in(list []string) bool { return slices.Contains(list, string(k)) }

func (k key) of(pairs []model.KeyValue) string {
	for _, pair := range pairs {
		if pair.Key == string(k) {
			return pair.Value
		}
	}
	return ""
}

// object returns the members for the fields of a record.
func (x *mapper) object(r *descriptor.Record, parent string, via []*descriptor.Field) (members []*Member) {
	hasReceipt := x.Receipt && r.Value("message_id") != nil && r.Value("token") != nil && r.Value("token").Role == "capability"
	for _, f := range r.Values() {
		k := x.keyOf(parent, f.Name)
		switch {
		case k.in(x.Hide), f.NamesFiles(), f.NamesUpload(), f.NamesLargeValue(), f.FractionOf != "":
		case hasReceipt && x.isRequest && (f.Name == "message_id" || f.Name == "sent_at"):
		case hasReceipt && f.Name == "token":
			receipt := httpshape.Member{Name: "receipt", Kind: httpshape.Receipt, Required: true}
			members = append(members, &Member{Member: receipt, Via: via, Doc: "Names the job and its reservation."})
		case k.in(x.Inline):
			members = append(members, x.inline(f, parent, via)...)
		default:
			members = append(members, withAttachment(x.member(r, f, k, via))...)
		}
	}
	return members
}

func withAttachment(m *Member) []*Member {
	if !m.Large {
		return []*Member{m}
	}
	attachment := httpshape.Member{Name: "attachment", Kind: httpshape.Attachment}
	return []*Member{m, {Member: attachment, Doc: "A file that travels with it."}}
}

func (m *Member) hasLargeBody() bool {
	return m.Large || slices.ContainsFunc(m.Children, (*Member).hasLargeBody)
}

func (m *Member) hasLargeValue() bool {
	return m.MayBeLargeValue || slices.ContainsFunc(m.Children, (*Member).hasLargeValue)
}

// replyOptions returns the members with which a request chooses the form of its reply's large bodies or values.
func (x *mapper) replyOptions(reply []*Member) []*Member {
	bodies, values := slices.ContainsFunc(reply, (*Member).hasLargeBody), slices.ContainsFunc(reply, (*Member).hasLargeValue)
	switch {
	case bodies && values:
		x.fail("a reply cannot have both large bodies and large values")
	case bodies:
		return []*Member{inlineOption()}
	case values:
		return []*Member{asFilesOption()}
	}
	return nil
}

// asFilesOption is the member of every request whose reply may have large values.
func asFilesOption() *Member {
	const doc = "Returns each value or result above queue_result_bytes_max as a file. Without it they are bytes while the " +
		"reply stays within http_body_bytes_max. Beyond that a page ends early, and any other reply is the error " +
		"attachment.unsupported."
	return &Member{Member: httpshape.Member{Name: "as_files", Kind: httpshape.Bool, AsFiles: true}, Doc: doc}
}

// inlineOption is the member of every request whose reply may have large bodies.
func inlineOption() *Member {
	const doc = "Returns large bodies and values as bytes in place of files, while the reply stays within " +
		"http_body_bytes_max. The rest remain files."
	return &Member{Member: httpshape.Member{Name: "inline", Kind: httpshape.Bool, Inlines: true}, Doc: doc}
}

// inline returns the members of a struct for the enclosing object. In a reply, found says whether it is present.
func (x *mapper) inline(f *descriptor.Field, parent string, via []*descriptor.Field) []*Member {
	inner := f
	if f.Kind == descriptor.List && x.isRequest {
		inner = f.Elem
	}
	if inner.Kind != descriptor.Structure || f.When != nil {
		x.fail("%s cannot be inlined", f.Name)
		return nil
	}
	via = append(slices.Clone(via), f)
	members := x.object(inner.Record, parent, via)
	if x.isRequest || !f.Optional() {
		return members
	}
	for _, m := range members {
		m.Required = m.Field != nil && x.keyOf(parent, m.Field.Name).in(x.Require) // it then has its zero value
	}
	found := httpshape.Member{Name: "found", Kind: httpshape.Found, Required: true}
	doc := cmp.Or(x.keyOf(parent, f.Name).of(x.Describe), f.Doc)
	return slices.Insert(members, 0, &Member{Member: found, Via: via, Doc: doc})
}

func (x *mapper) member(r *descriptor.Record, f *descriptor.Field, k key, via []*descriptor.Field) *Member {
	m := x.value(f, f.Name)
	m.Field, m.Via, m.Doc = f, via, cmp.Or(k.of(x.Describe), f.Doc)
	m.Name = f.Name
	if f.Set == "" { // a set's field has the same name in every domain
		m.Name = cmp.Or(key(f.Name).of(x.section.Rename), f.Name)
	}
	m.Name = cmp.Or(k.of(x.Negate), k.of(x.Rename), m.Name)
	m.Negated = k.of(x.Negate) != ""
	if m.Negated && m.Kind != httpshape.Bool {
		x.fail("%s is no bool", f.Name)
	}
	m.Large = x.hasFiles && m.Kind == httpshape.Bytes && f == cmp.Or(r.Value("body"), r.Value("value"))
	if f.MayBeLarge() {
		large, _ := f.Owner.LargeValue()
		m.MayBeLargeValue, m.File = true, large.File
		m.limitTo(x.spec.Bound(httpshape.ValueLimit))
	}
	m.Required = k.in(x.Require) || !f.Optional() && !k.in(x.Optional)
	for _, other := range r.Values() {
		if other.FractionOf == f.Name {
			m.Millis = other
		}
	}
	if x.isRequest {
		op := f.Owner.Operation
		answersAtOnce := op != nil && op.HasOneReply() && !op.Parks // so its timeout does not hold the request open
		m.Waits = m.Kind == httpshape.Duration && (m.Name == "wait" || m.Name == "timeout" && !answersAtOnce)
		x.setDefault(m, k)
		return m
	}
	m.OmitZero = k.in(x.Optional)
	if m.Kind == httpshape.Bool && !f.Nullable && f.Default == nil && !m.OmitZero {
		m.Required = true // an absent flag is false
	}
	return m
}

func (x *mapper) setDefault(m *Member, k key) {
	f := m.Field
	m.Fixed = k.of(x.Fixed) != ""
	text := cmp.Or(k.of(x.Fixed), k.of(x.Defaults))
	switch flagged := f.Presence.Kind == model.Flagged || f.Presence.Kind == model.TailFlagged; {
	case text != "":
	case m.Negated:
		text = "false"
	case f.Default == nil || m.Kind == httpshape.Time:
		return
	case flagged:
		m.Fallback = m.spell(f.Default)
		return
	default:
		text = m.spell(f.Default)
	}
	m.Required, m.Fallback, m.Default = false, text, text
	if m.Kind != httpshape.Bool && m.Kind != httpshape.Real {
		m.Default = strconv.Quote(text)
	}
}
