package descriptor

import (
	"slices"

	"github.com/fitzwire/fitz/codegen/model"
)

// CommitSend returns a queue's entry, and the variant of a commit's part that sends one. The
// variant has every value of the entry, under the same name. Both are nil if the specification
// lacks either.
func (p *Protocol) CommitSend() (entry, send *Record) {
	entry, part := p.Part("queue", "entry"), p.Part("commit", "part")
	if entry == nil || part == nil {
		return nil, nil
	}
	for _, form := range part.Forms {
		if form.Name == "send" {
			return entry, form.Record
		}
	}
	return nil, nil
}

// checkCommitSend rejects a specification in which an SDK could not copy an entry into a commit.
func (p *Protocol) checkCommitSend() error {
	if entry, send := p.CommitSend(); send != nil {
		return checkCopy(entry, send)
	}
	if part := p.Part("commit", "part"); part != nil && p.Part("queue", "entry") != nil {
		return Errorf(part.Pos, "the SDKs need a part send")
	}
	return nil
}

// checkCopy reports the first value of one record that another cannot hold.
func checkCopy(from, to *Record) error {
	for _, f := range from.Values() {
		same := to.Value(f.Name)
		if same == nil || same.Type != f.Type || same.Unit != f.Unit || same.Presence.Kind != f.Presence.Kind {
			return Errorf(f.Pos, "%s needs the same field %s, because a commit sends entries; "+
				"the set job_options gives a field to both", to.Path, f.Name)
		}
		if err := checkConversion(f, same); err != nil {
			return err
		}
	}
	return nil
}

// checkConversion compares two types of the same name. Each domain has its own structs and
// enumerations.
func checkConversion(from, to *Field) error {
	switch {
	case from.Kind != to.Kind || from.Kind == Choice && from.Record != to.Record:
		return Errorf(to.Pos, "%s needs the type that it has in %s", to.Name, from.Owner.Path)
	case from.Kind == List:
		return checkConversion(from.Elem, to.Elem)
	case from.Record != to.Record:
		return checkCopy(from.Record, to.Record)
	case from.Enum != to.Enum:
		for _, v := range from.Enum.Values {
			same := func(other *model.EnumValue) bool { return other.Name == v.Name }
			if !to.Enum.Closed || !slices.ContainsFunc(to.Enum.Values, same) {
				return Errorf(to.Enum.Pos, "%s must be closed and have the value %s, because a commit sends entries",
					to.Enum.Name, v.Name)
			}
		}
	}
	return nil
}
