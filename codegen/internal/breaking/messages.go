package breaking

import (
	"fmt"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/model"
	"github.com/fitzwire/fitz/conformance/oracle"
)

// messages compares every released frame with its successor, and checks what released peers do with new frames.
func (c *comparison) messages() {
	id := func(f *frame) (string, string) { return f.message + f.role(), fmt.Sprint(f.number, f.role()) }
	kept := map[*frame]bool{}
	for _, old := range c.old.frames {
		cur := successor(old, c.old.frames, c.cur.frames, id)
		if cur == nil {
			c.removedFrame(old)
			continue
		}
		kept[cur] = true
		c.frame(old, cur)
	}
	for _, cur := range c.cur.frames {
		if !kept[cur] {
			c.addedFrame(cur)
		}
	}
}

func (c *comparison) removedFrame(old *frame) {
	pos := c.cur.Pos
	if d := c.cur.Domain(old.domain.Name); d != nil {
		pos = d.Pos
	}
	what := old.String()
	if rest := find(c.cur.frames, func(f *frame) bool { return f.message == old.message }); rest != nil {
		pos = rest.Pos
	} else {
		what = old.message
	}
	c.report(pos, Number, Both, c.witness(old), "%s (message %d) is removed", what, old.number)
}

// addedFrame checks a frame that the release lacks. A released client ignores an unknown message type; a released broker
// closes the session (W-05).
func (c *comparison) addedFrame(cur *frame) {
	taken := slices.ContainsFunc(c.old.frames, func(old *frame) bool {
		return old.number == cur.number && (old.dir == cur.dir || old.op != nil && old.op.AnsweredBy == "")
	})
	switch {
	case c.isNew(cur.needs):
	case taken:
		c.report(cur.Pos, Number, receiver(cur.dir), c.witness(cur), "the new %s has the released number %d", cur, cur.number)
	case cur.dir == oracle.Up:
		c.report(cur.Where("needs"), Capability, OldBroker, c.witness(cur), "the new %s is not behind a new capability", cur)
	}
}

func (c *comparison) frame(old, cur *frame) {
	if old.number != cur.number {
		if cur.op == nil || !cur.op.Twin {
			c.report(cur.Where("message"), Number, Both, c.witness(old),
				"the number of %s changes from %d to %d", cur.message, old.number, cur.number)
		}
		return
	}
	before, _ := c.old.codec.Capability(old.needs)
	after, _ := c.cur.codec.Capability(cur.needs)
	if after != 0 && after != before && old.needs != cur.needs && (cur.op == nil || cur.form == oracle.Request) {
		w := c.witness(old).meaning("sent without "+cur.needs, "not allowed without "+cur.needs)
		c.report(cur.Where("needs"), Capability, Both, w, "the released %s needs %s", cur.message, cur.needs)
	}
	if old.form != cur.form {
		w := c.witness(old).meaning("class "+string(old.form), "class "+string(cur.form))
		c.report(cur.Where("class"), Meaning, Both, w, "the class of %s changes from %s to %s", cur, old.form, cur.form)
	}
	if old.open && !cur.open {
		w := c.witness(old, c.old.codec.Append(old.sample(), []byte{0}))
		c.report(cur.Pos, Layout, sender(old.dir), w, "%s no longer ignores later bytes", cur)
	}
	if old.form == oracle.Request {
		c.answerForm(old, cur)
		c.mistakes(old, cur)
		c.access(old, cur)
		c.operationBehaviour(old, cur)
	}
	if old.op == nil {
		c.messageBehaviour(old, cur)
	}
	c.fields(old.root(), cur.root())
}

// access checks that the permissions that allowed a released request still do.
func (c *comparison) access(old, cur *frame) {
	before, after := old.op.Access, cur.op.Access
	if before == nil || after == nil || before.As == after.As && model.Includes(before.Level, after.Level) {
		return
	}
	needs := func(a *model.Access) string { return strings.TrimSpace("needs access " + a.Level + " " + a.As) }
	w := c.witness(old).meaning(needs(before), needs(after))
	c.report(after.Pos, Meaning, OldClient, w, "%s needs another permission", cur.message)
}

// domainNumbers compares the numbers by which SUB_ENDED names a domain.
func (c *comparison) domainNumbers() {
	for _, old := range c.old.Domains {
		if cur := c.cur.Domain(old.Name); cur != nil && cur.Number != old.Number {
			w := c.carrier("domain_number", uint64(old.Number)).meaning("the domain is "+old.Name, "it is not "+old.Name)
			c.report(cur.Where("number"), Number, Both, w,
				"the number of the domain %s changes from %d to %d", cur.Name, old.Number, cur.Number)
		}
	}
}
