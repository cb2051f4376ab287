package breaking

import (
	"errors"
	"fmt"
	"slices"

	"github.com/fitzwire/fitz/codegen/model"
	"github.com/fitzwire/fitz/codegen/overlay"
	"github.com/fitzwire/fitz/conformance/oracle"
)

// version is one side of a comparison: a specification, its codec, and the frames that it defines.
type version struct {
	*model.Spec
	codec  *oracle.Spec
	frames []*frame
}

// frame is one layout that travels in one direction: a request, a reply, a message or an error envelope.
type frame struct {
	model.Named
	version *version
	domain  *model.Domain
	message string // the oracle's name: queue.reserve
	form    oracle.Form
	dir     oracle.Direction
	number  int
	fields  []*model.Field
	open    bool // a receiver ignores later bytes
	needs   string
	op      *model.Operation // of a request or reply
	selects oracle.Value     // what tells the oracle which of the message's layouts is meant
}

func newVersion(spec *model.Spec) (*version, error) {
	sources := overlay.New(nil)
	for name, text := range spec.Sources {
		sources.Put(name, text)
	}
	codec, err := oracle.LoadIndex(sources, spec.Index)
	if err != nil {
		return nil, err
	}
	v := &version{Spec: spec, codec: codec}
	for _, d := range spec.Domains {
		for _, f := range d.AllFields() {
			if err := checkType(d, f, nil); err != nil {
				return nil, err
			}
		}
		v.addOperations(d)
		v.addMessages(d)
	}
	if v.refusable() == nil || len(spec.Errors) == 0 {
		return nil, errors.New("the specification has no operation with a reply, or no error codes")
	}
	return v, nil
}

// checkType rejects types that have no value. A released specification is loaded without the rules that exclude them.
func checkType(d *model.Domain, f *model.Field, outer []*model.Field) error {
	if slices.Contains(outer, f) {
		return fmt.Errorf("the type of %s.%s contains itself", d.Name, f.Name)
	}
	var inner []*model.Field
	name := innerType(f)
	if s := d.Struct(name); s != nil {
		inner = s.Fields
	}
	e, u := d.Enum(name), d.Union(name)
	if e != nil && len(e.Values) == 0 || u != nil && len(u.Variants) == 0 {
		return fmt.Errorf("the type %s.%s has no values", d.Name, name)
	}
	if u != nil {
		for _, variant := range u.Variants {
			inner = append(inner, variant.Fields...)
		}
	}
	for _, member := range inner {
		if err := checkType(d, member, append(outer, f)); err != nil {
			return err
		}
	}
	return nil
}

// innerType is the type of a list's elements, the struct that bytes hold, or else the field's own type.
func innerType(f *model.Field) string {
	switch {
	case f.Elem != "":
		return f.Elem
	case f.Holds != "":
		return f.Holds
	}
	return f.Type
}

func (v *version) addOperations(d *model.Domain) {
	var request frame
	for _, op := range d.Operations {
		if !op.Twin {
			request = frame{Named: op.Named, version: v, domain: d, message: d.Name + "." + op.Name, form: oracle.Request,
				dir: oracle.Up, number: op.Number, fields: op.Request, needs: op.Needs, op: op}
			own := request
			v.frames = append(v.frames, &own)
		}
		if op.NoReply {
			continue
		}
		reply := request
		reply.form, reply.dir, reply.fields, reply.op = oracle.Reply, oracle.Down, op.Reply, op
		if op.Twin {
			reply.Named, reply.selects = op.Named, oracle.Value{oracle.Variant: op.Name}
		}
		v.frames = append(v.frames, &reply)
	}
}

func (v *version) addMessages(d *model.Domain) {
	directions := map[string][]oracle.Direction{
		"to_broker": {oracle.Up}, "to_client": {oracle.Down}, "both": {oracle.Up, oracle.Down},
	}
	for _, m := range d.Messages {
		for _, dir := range directions[m.Direction] {
			v.frames = append(v.frames, &frame{Named: m.Named, version: v, domain: d, message: d.Name + "." + m.Name,
				form: oracle.Form(m.Class), dir: dir, number: m.Number, fields: m.Fields, open: m.LaterIgnored, needs: m.Needs})
		}
	}
}

// refusable returns a reply whose operation can also be answered with an error.
func (v *version) refusable() *frame {
	return find(v.frames, func(f *frame) bool { return f.op != nil && f.form == oracle.Reply })
}

// refusal returns the error response to an operation in one envelope.
func (f *frame) refusal(e *model.Envelope) *frame {
	return &frame{Named: e.Named, version: f.version, domain: &model.Domain{}, message: f.message, form: oracle.Refusal,
		dir: oracle.Down, number: f.number, fields: e.Fields, selects: oracle.Value{oracle.Envelope: e.Name}}
}

// role tells apart the frames that may share a message number.
func (f *frame) role() string {
	return fmt.Sprint(f.dir, f.op != nil, f.op != nil && f.op.Twin)
}

// String names the frame for people.
func (f *frame) String() string {
	switch {
	case f.form == oracle.Refusal:
		return f.message + " error response"
	case f.op != nil:
		return f.domain.Name + "." + f.Name + " " + string(f.form)
	}
	return f.message
}

// bound returns the default of a limit, and false if there is no limit of that name.
func (v *version) bound(name string) (uint64, bool) {
	if b := v.Bound(name); b != nil {
		return uint64(b.Default), true
	}
	return 0, false
}

// number resolves a literal or the name of a limit. It returns absent for nil.
func (v *version) number(n *model.Number, absent uint64) uint64 {
	if n == nil {
		return absent
	}
	if n.Value != nil && n.Value.Sign() < 0 {
		return uint64(n.Value.Int64())
	}
	if n.Value != nil {
		return n.Value.Uint64()
	}
	value, _ := v.bound(n.Bound)
	return value
}
