package load

import (
	"cmp"
	"strings"

	"github.com/fitzwire/fitz/codegen/model"
)

// domain turns one domain file into the model.
func domain(file node) *model.Domain {
	name := file.get("domain")
	d := &model.Domain{
		Named:    named(name.str(), file, file),
		Number:   int(file.get("number").integer()),
		Extra:    list(file.get("extra_numbers"), numberRange),
		Scheme:   file.get("routes").str(),
		Handler:  file.get("handler").str(),
		Mistakes: mistakes(file.get("mistakes")),
		Sets:     rows(file.get("field_sets"), fieldSet),
		Enums:    rows(file.get("enums"), enum),
		Structs:  rows(file.get("structs"), structure),
		Unions:   rows(file.get("unions"), union),
		Messages: rows(file.get("messages"), message),
		Reasons:  rows(file.get("reasons"), reasonTable),
		HTTP:     httpSection(file.get("http")),

		StoredFields: rows(file.get("stored_fields"), structure),
	}
	if s := file.get("stored"); s.exists() {
		d.Stored = &model.Stored{Pos: s.pos(), Struct: s.get("struct").str(), Bound: s.get("bound").str()}
	}
	if c := file.get("client"); c.exists() {
		d.Client = &model.Client{Named: named(d.Name, c, c)}
	}
	for _, op := range rows(file.get("operations"), func(k, v node) *model.Operation { return operation(k, v, d.Mistakes) }) {
		d.Operations = append(d.Operations, withTwin(op, file.path("operations", op.Name))...)
	}
	return d
}

func mistakes(v node) model.Mistakes {
	f := model.Mistakes{
		Malformed:   mistake(v.get("malformed")),
		Route:       mistake(v.get("route")),
		Denied:      mistake(v.get("denied")),
		NotAccepted: mistake(v.get("not_accepted")),
	}
	f.Pos = v.pos()
	return f
}

// mistake is the name of a code, drop, or close:<reason>.
func mistake(v node) string {
	if reason := v.get("close").str(); reason != "" {
		return "close:" + reason
	}
	return v.str()
}

// merged is the mistakes of an operation: what it lacks is that of its domain.
func merged(own, domain model.Mistakes) model.Mistakes {
	out := model.Mistakes{
		Pos:         domain.Pos,
		Malformed:   cmp.Or(own.Malformed, domain.Malformed),
		Route:       cmp.Or(own.Route, domain.Route),
		Denied:      cmp.Or(own.Denied, domain.Denied),
		NotAccepted: cmp.Or(own.NotAccepted, domain.NotAccepted),
	}
	if own.Pos.Line > 0 {
		out.Pos = own.Pos
	}
	return out
}

func fieldSet(k, v node) *model.FieldSet {
	return &model.FieldSet{Named: named(k.str(), k, v), Fields: list(v.get("fields"), field)}
}

func enum(k, v node) *model.Enum {
	return &model.Enum{
		Named:  named(k.str(), k, v),
		Type:   v.get("type").str(),
		Closed: v.get("closed").boolean(),
		Values: rows(v.get("values"), func(k, v node) *model.EnumValue {
			return &model.EnumValue{Named: named(k.str(), k, v), Value: v.get("value").uint(64), FailsWith: v.get("fails_with").str()}
		}),
	}
}

func structure(k, v node) *model.Struct {
	return &model.Struct{
		Named:   named(k.str(), k, v),
		Fields:  list(v.get("fields"), field),
		Clauses: v.get("clauses").strings(),
		Method: model.StructMethod{
			Map:      v.path("method", "map").boolean(),
			Optional: v.path("method", "optional").strings(),
			AsBool:   v.path("method", "as_bool").strings(),
			Frozen:   v.path("method", "frozen").boolean(),
		},
	}
}

func union(k, v node) *model.Union {
	return &model.Union{
		Named:   named(k.str(), k, v),
		Tag:     v.get("tag").str(),
		Clauses: v.get("clauses").strings(),
		Variants: rows(v.get("variants"), func(k, v node) *model.Variant {
			return &model.Variant{
				Named:  named(k.str(), k, v),
				Value:  v.get("value").uint(64),
				Needs:  v.get("needs").str(),
				Fields: list(v.get("fields"), field),
			}
		}),
	}
}

func operation(k, v node, domain model.Mistakes) *model.Operation {
	op := &model.Operation{
		Named:      named(k.str(), k, v),
		Number:     int(v.get("message").integer()),
		SDKName:    cmp.Or(v.get("sdk_name").str(), k.str()),
		Mistakes:   merged(mistakes(v.get("mistakes")), domain),
		Request:    list(v.get("request"), field),
		Reply:      list(v.get("reply"), field),
		NoReply:    v.get("reply").str() == "none",
		AnsweredBy: v.get("answered_by").str(),
		Errors:     v.get("errors").strings(),
		ReadOnly:   v.get("read_only").boolean(),
		Idempotent: v.path("idempotent", "by").strings(),
		Registers:  v.get("registers").str(),
		Envelope:   v.get("envelope").str(),
		Needs:      v.get("needs").str(),
		Clauses:    v.get("clauses").strings(),

		CheckedByHandler: v.get("checked_by_handler").boolean(),
		Parks:            v.get("parks").boolean(),
		Sessionless:      v.get("sessionless").boolean(),

		WaitsForWriter: v.get("waits_for_writer").boolean(),
		WaitsForData:   v.get("waits_for_data").boolean(),
		Priority:       v.get("priority").boolean(),
		MayOvertake:    v.get("may_overtake").boolean(),
		Stores:         v.get("stores").boolean(),
		DelaysDrain:    !v.get("delays_drain").exists() || v.get("delays_drain").boolean(),
	}
	if m := v.get("method"); m.exists() {
		op.Method = method(m)
	}
	op.Others = rows(v.get("other_methods"), func(k, v node) *model.OtherMethod {
		return &model.OtherMethod{Named: named(k.str(), k, v), Method: method(v)}
	})
	if a := v.get("access"); a.exists() {
		op.Access = access(a)
	}
	if a := v.get("audit"); a.exists() {
		op.Audit = audit(a)
	}
	if d := v.get("deferred"); d.exists() {
		op.Deferred = &model.Deferred{
			Pos:         d.pos(),
			Field:       d.get("field").str(),
			After:       d.get("after").strings(),
			Reply:       d.get("reply").str(),
			Cancellable: d.get("cancellable").boolean(),
		}
	}
	if p := v.get("paged"); p.exists() {
		op.Paged = &model.Paged{
			Pos:   p.pos(),
			By:    p.get("by").str(),
			Items: p.get("items").str(),
			Next:  p.get("next").str(),
			More:  p.get("more").str(),
			Size:  p.get("size").str(),
		}
	}
	return op
}

func method(v node) *model.Method {
	return &model.Method{
		Doc:     v.get("doc").str(),
		Result:  v.get("result").str(),
		Returns: v.get("returns").str(),
		Takes:   v.get("takes").str(),
		Options: v.get("options").str(),
		Needs:   v.get("needs").str(),

		Omits:      v.get("omits").strings(),
		Comparable: v.get("comparable").boolean(),
	}
}

// withTwin adds the operation that stands for the other reply of op, if it has one.
func withTwin(op *model.Operation, v node) []*model.Operation {
	other := v.get("other_reply")
	if !other.exists() {
		return []*model.Operation{op}
	}
	twin := *op
	twin.Named, twin.Reply, twin.Twin = named(other.get("name").str(), other, other), list(other.get("fields"), field), true
	return []*model.Operation{op, &twin}
}

func message(k, v node) *model.Message {
	return &model.Message{
		Named:        named(k.str(), k, v),
		Number:       int(v.get("message").integer()),
		Class:        v.get("class").str(),
		Direction:    v.get("direction").str(),
		Needs:        v.get("needs").str(),
		AnsweredBy:   v.get("answered_by").str(),
		Malformed:    mistake(v.get("malformed")),
		LaterIgnored: v.get("later_bytes").str() == "ignored",
		Overflow:     v.get("overflow").str(),
		Fields:       list(v.get("fields"), field),
		Clauses:      v.get("clauses").strings(),
	}
}

func reasonTable(k, v node) *model.ReasonTable {
	return &model.ReasonTable{
		Named: named(k.str(), k, v),
		Code:  v.get("code").str(),
		Values: rows(v.get("values"), func(k, v node) *model.ReasonValue {
			return &model.ReasonValue{Named: named(k.str(), k, v), Text: v.get("text").str(), Clause: v.get("clause").str()}
		}),
	}
}

// field reads one item of a list of fields. An include becomes a field without a name, which expandSets replaces.
func field(v node) *model.Field {
	if set := v.get("include"); set.exists() {
		return &model.Field{
			Named: model.Named{Pos: set.pos()}, Set: set.str(), FromFormat: int(v.get("from_format").integer()),
			Nullable: v.get("nullable").boolean(), Presence: presence(v.get("presence")),
		}
	}
	f := &model.Field{
		Named:        named(v.get("name").str(), v, v),
		Type:         v.get("type").str(),
		Unit:         v.get("unit").str(),
		Format:       v.get("format").str(),
		Role:         v.get("role").str(),
		Bound:        v.get("bound").str(),
		Bytes:        v.get("bytes").str(),
		Min:          v.get("min").number(),
		Max:          v.get("max").number(),
		Above:        v.get("above").str(),
		Text:         v.get("text").str(),
		Code:         v.get("code").str(),
		Default:      v.get("default").number(),
		Const:        v.get("const").number(),
		Holds:        v.get("holds").str(),
		Nonzero:      v.get("nonzero").boolean(),
		Late:         v.get("late").boolean(),
		Length:       v.get("length").str(),
		LaterIgnored: v.get("later_bytes").str() == "ignored",
		MaxBytes:     v.get("max_bytes").str(),
		Needs:        v.get("needs").str(),
		FractionOf:   v.get("fraction_of").str(),
		Nullable:     v.get("nullable").boolean(),
		Presence:     presence(v.get("presence")),
	}
	if inner, ok := strings.CutPrefix(f.Type, "list<"); ok {
		f.Elem = strings.TrimSuffix(inner, ">")
		f.Form = cmp.Or(v.get("form").str(), "counted")
		if f.Form == "counted" {
			f.Count = cmp.Or(v.get("count").str(), "u32")
		}
	}
	return f
}

func presence(v node) model.Presence {
	switch v.str() {
	case "flag":
		return model.Presence{Kind: model.Flagged}
	case "tail":
		return model.Presence{Kind: model.Tail}
	case "tail_flag":
		return model.Presence{Kind: model.TailFlagged}
	case "rest":
		return model.Presence{Kind: model.Rest}
	}
	if when := v.get("when"); when.exists() {
		return model.Presence{Kind: model.PresentWhen, Field: when.get("field").str(), Bit: when.get("bit").str()}
	}
	return model.Presence{}
}

// resolveDefaults turns defaults and constants that name a value of their enumeration into its number.
func resolveDefaults(d *model.Domain) {
	for _, f := range d.AllFields() {
		e := d.Enum(f.Type)
		if e == nil {
			continue
		}
		for _, n := range []*model.Number{f.Default, f.Const} {
			resolve(n, e)
		}
	}
}

func resolve(n *model.Number, e *model.Enum) {
	if n == nil || n.Bound == "" {
		return
	}
	for _, v := range e.Values {
		if v.Name == n.Bound {
			n.Enum, n.Bound, n.Value = v.Name, "", v.Big()
		}
	}
}
