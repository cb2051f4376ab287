package rules

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/fitzwire/fitz/codegen/model"
)

var laterRules = []Rule{
	{"LATER_FIELD", "Later fields and variants with needs belong to the items of a list that can carry them.", laterFields},
}

func laterFields(c *checker) {
	for _, p := range c.fields {
		if p.domain != nil {
			c.laterUse(p)
		}
	}
	for _, d := range c.spec.Domains {
		for _, s := range d.Structs {
			c.laterNames(s.Fields, s.Later)
		}
		for _, u := range d.Unions {
			c.laterVariants(d, u)
		}
	}
}

// laterUse reports a field that holds a type with later parts in a place where no codec would look for them.
func (c *checker) laterUse(p *place) {
	t := cmp.Or(p.Holds, element(p.Field))
	listed := p.Elem != "" && p.Presence.Kind == model.Always && p.kind != inStruct && p.kind != inVariant
	if len(p.domain.LaterFields(t)) > 0 && !listed {
		c.add(p.Where("type"), fmt.Sprintf("%s has later fields, which %s cannot carry", t, p.Name),
			"use it only in a list that is always present in a request, reply or message")
	}
	needs := func(v *model.Variant) bool { return v.Needs != "" }
	if u := p.domain.Union(t); u != nil && slices.ContainsFunc(u.Variants, needs) && (!listed || p.kind != inRequest) {
		c.add(p.Where("type"), fmt.Sprintf("%s has a variant with needs, which nothing would check for %s", t, p.Name),
			"use it only in a list that is always present in a request")
	}
}

// laterNames reports a later field that has the name of another field: one type holds them all.
func (c *checker) laterNames(fields, later []*model.Field) {
	for i, f := range later {
		same := func(other *model.Field) bool { return folded(other.Name) == folded(f.Name) }
		if slices.ContainsFunc(slices.Concat(fields, later[:i]), same) {
			c.add(f.Pos, fmt.Sprintf("the later field %s has the name of another field", f.Name), "rename it")
		}
	}
}

func (c *checker) laterVariants(d *model.Domain, u *model.Union) {
	for _, v := range u.Variants {
		if k := c.spec.Capability(v.Needs); v.Needs != "" && (k == nil || !k.Announced) {
			c.add(v.Where("needs"), fmt.Sprintf("there is no announced capability %s", v.Needs), "name one")
		}
		c.laterNames(v.Fields, v.Later)
		for _, f := range v.Later {
			// The variants share one member of the carrier, so they must share its definition.
			if first := fieldNamed(d.LaterFields(u.Name), f.Name); first.Pos != f.Pos {
				c.add(f.Pos, fmt.Sprintf("another variant of %s has its own later field %s", u.Name, f.Name),
					"rename it, or include one field set in both")
			}
		}
	}
}
