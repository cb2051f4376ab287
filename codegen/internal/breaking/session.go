package breaking

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/fitzwire/fitz/codegen/model"
	"github.com/fitzwire/fitz/conformance/oracle"
)

// framing compares the record header, the TCP prefix, and the sizes that a broker may send.
func (c *comparison) framing() {
	was, is := c.old.Wire.Framing, c.cur.Wire.Framing
	header := func(f model.Framing) string {
		return fmt.Sprintf("a %s TCP prefix and the escape byte %d", f.PrefixType, f.Escape)
	}
	if header(was) != header(is) {
		widest := slices.MaxFunc(c.old.frames, func(a, b *frame) int { return a.number - b.number })
		c.report(is.Pos, Layout, Both, c.witness(widest).meaning(header(was), header(is)), "the framing changes")
	}
	before, _ := c.old.bound(was.PrefixSentMax)
	if b := c.cur.Bound(is.PrefixSentMax); b != nil && uint64(b.Default) > before {
		w := Witness{What: fmt.Sprintf("a transport message of %d bytes; no single record shows it", before+1),
			Released: "never sent, and clients may reject it", Current: "may be sent"}
		c.report(b.Where("default"), Limit, OldClient, w, "%s is raised from %d to %d", b.Name, before, b.Default)
	}
}

// capabilities checks that every announced capability keeps its bit.
func (c *comparison) capabilities() {
	id := func(k *model.Capability) (string, int) { return k.Name, k.Bit }
	for _, old := range c.old.Wire.Capabilities {
		cur := successor(old, c.old.Wire.Capabilities, c.cur.Wire.Capabilities, id)
		witness := func() Witness { return c.hello().meaning(c.old.describeBit(old.Bit), c.cur.describeBit(old.Bit)) }
		switch {
		case !old.Announced:
		case cur == nil:
			c.report(c.cur.Wire.Pos, Capability, OldClient, witness(), "the capability %s is removed", old.Name)
		case cur.Bit != old.Bit:
			c.report(cur.Where("bit"), Number, Both, witness(), "the bit of %s changes from %d to %d", cur.Name, old.Bit, cur.Bit)
		case !cur.Announced:
			c.report(cur.Where("announced"), Capability, OldClient, witness(), "%s is no longer announced", cur.Name)
		case c.isNew(cur.Needs):
			w := c.hello().meaning(old.Name+" is usable", "it is not usable without "+cur.Needs)
			c.report(cur.Where("needs"), Capability, Both, w, "the released capability %s needs %s", cur.Name, cur.Needs)
		}
	}
}

func (v *version) describeBit(bit int) string {
	if k := find(v.Wire.Capabilities, func(k *model.Capability) bool { return k.Bit == bit && k.Announced }); k != nil {
		return fmt.Sprintf("bit %d is %s", bit, k.Name)
	}
	return fmt.Sprintf("bit %d is never announced", bit)
}

// hello returns the frame in which a released broker announces its capabilities.
func (c *comparison) hello() Witness { return c.carrier("capabilities", c.old.announced()) }

// carrier returns a frame from a released broker in which the field of a format has a value.
func (c *comparison) carrier(format string, value uint64) Witness {
	for _, f := range c.old.frames {
		i := slices.IndexFunc(f.fields, func(field *model.Field) bool { return field.Format == format })
		if i >= 0 && f.dir == oracle.Down {
			return c.witness(f, f.root().slot(i).encode(value))
		}
	}
	return c.witness(c.old.refusable())
}

// texts compares the strings that clients may match: fixed error messages and close reasons.
func (c *comparison) texts() {
	for _, old := range c.old.Wire.FixedTexts {
		if slices.ContainsFunc(c.cur.Wire.FixedTexts, func(t *model.FixedText) bool { return t.Text == old.Text }) {
			continue
		}
		pos, meaning := c.cur.Wire.Pos, "never sent"
		if cur := c.cur.FixedText(old.Name); cur != nil {
			pos, meaning = cur.Where("text"), fmt.Sprintf("sent as %q", cur.Text)
		}
		w := c.errorWitness(c.old.Errors[0], old.Text).meaning("the message is "+old.Name, meaning)
		c.report(pos, Meaning, OldClient, w, "the fixed text %q is changed or removed", old.Text)
	}
	for _, old := range c.old.Wire.CloseReasons {
		same := func(r *model.CloseReason) bool { return r.Text == old.Text && r.WebSocket == old.WebSocket }
		if slices.ContainsFunc(c.cur.Wire.CloseReasons, same) {
			continue
		}
		w := Witness{What: "the payload of a WebSocket close frame from a released broker", Dir: oracle.Down,
			Bytes: append(binary.BigEndian.AppendUint16(nil, uint16(old.WebSocket)), old.Text...), Released: old.Name,
			Current: "an unknown close reason"}
		pos := c.cur.Wire.Pos
		if cur := c.cur.CloseReason(old.Name); cur != nil {
			pos = cur.Pos
		}
		c.report(pos, Meaning, OldClient, w, "the close reason %s is changed or removed", old.Name)
	}
}
