package breaking

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/fitzwire/fitz/codegen/model"
	"github.com/fitzwire/fitz/conformance/oracle"
)

// grammar checks that every route and selector that a released client may send is still valid and selects the same
// routes. Accepting more is compatible: a released broker answers what it does not know with an ordinary error.
func (c *comparison) grammar() {
	c.fieldBounds[c.old.Routes.Segments] = true
	for _, old := range c.old.Domains {
		cur := c.cur.Domain(old.Name)
		if cur == nil || c.old.Scheme(old.Scheme) == nil {
			continue
		}
		probes := c.probes(old.Scheme)
		for _, typ := range []string{"route", "selector"} {
			s, ok := c.old.requestField(old, typ)
			if !ok {
				continue
			}
			for _, text := range probes {
				c.probe(s, cur, text)
			}
		}
	}
}

// requestField returns the first field of a type among a domain's requests.
func (v *version) requestField(d *model.Domain, typ string) (slot, bool) {
	for _, f := range v.frames {
		i := slices.IndexFunc(f.fields, func(field *model.Field) bool { return field.Type == typ })
		if f.domain == d && f.form == oracle.Request && i >= 0 {
			return f.root().slot(i), true
		}
	}
	return slot{}, false
}

// probes returns strings that cover the grammar of a scheme: every sequence of literals and wildcards up to its depth,
// every currently reserved word in every segment, the most segments and bytes, and a route without its scheme.
func (c *comparison) probes(scheme string) []string {
	depth := cmp.Or(c.old.Scheme(scheme).Depth, 4)
	plain := c.old.route(scheme, 0)
	texts := []string{plain, plain[len(scheme+c.old.Routes.Separator):]}
	shapes := [][]string{nil}
	for range depth {
		var longer [][]string
		for _, shape := range shapes {
			for _, segment := range []string{"a", c.old.Routes.One, c.old.Routes.Many} {
				longer = append(longer, append(slices.Clone(shape), segment))
				texts = append(texts, c.old.join(scheme, longer[len(longer)-1]))
			}
		}
		shapes = longer
	}
	words := []string{c.cur.Routes.One, c.cur.Routes.Many, "a" + c.cur.Routes.SegmentSeparator + "a"}
	count := depth
	if cur := c.cur.Scheme(scheme); cur != nil {
		words = append(words, cur.Reserved...)
		if c.old.Scheme(scheme).Depth == 0 {
			count = max(cmp.Or(cur.Depth, depth), cur.ReservedFrom+1)
		}
	}
	for _, word := range words {
		for i := range count {
			segments := slices.Repeat([]string{"a"}, count)
			segments[i] = word
			texts = append(texts, c.old.join(scheme, segments))
		}
	}
	most, _ := c.old.bound(c.old.Routes.Segments)
	size, _ := c.old.bound(c.old.Routes.Bytes)
	deepest := c.old.join(scheme, slices.Repeat([]string{"a"}, int(min(most, 1<<12))))
	return append(texts, deepest, c.old.route(scheme, int(min(size, 1<<16))))
}

// probe classifies one string with both grammars.
func (c *comparison) probe(old slot, cur *model.Domain, text string) {
	pattern := old.Type == "selector"
	was, reason := c.old.codec.Classify(old.in.domain.Scheme, text, pattern)
	if reason != "" {
		return
	}
	is, reason := c.cur.codec.Classify(cur.Scheme, text, pattern)
	if reason == "" && was.Exact == is.Exact && was.Flexible == is.Flexible && slices.Equal(was.Segments, is.Segments) &&
		len(was.Masks) == len(is.Masks) && (was.Flexible || len(was.Masks[0]) == len(is.Masks[0])) {
		return
	}
	if reason == "too_long" && c.old.Routes.Bytes == c.cur.Routes.Bytes {
		return // reported as the limit of the route fields
	}
	pos := c.grammarPos(cur, reason)
	if slices.ContainsFunc(c.found, func(f Finding) bool { return f.Rule == Grammar && f.Pos == pos }) {
		return // one example for each edited line
	}
	w := c.witness(old.in.frame, old.encode(text))
	if reason != "" {
		c.report(pos, Grammar, OldClient, w, "the %s %s is no longer valid (%s)", old.Type, show(text), reason)
		return
	}
	c.report(pos, Grammar, Both, w.meaning(selection(was), selection(is)), "the %s %s selects other routes", old.Type, show(text))
}

func selection(s oracle.Selector) string {
	switch {
	case s.Exact:
		return fmt.Sprintf("selects exactly %q", s.Segments)
	case s.Flexible:
		return fmt.Sprintf("selects %q at any depth", s.Segments)
	}
	return fmt.Sprintf("selects %q", s.Masks)
}

// grammarPos returns the line of the current specification that causes a reason.
func (c *comparison) grammarPos(d *model.Domain, reason string) model.Pos {
	scheme := c.cur.Scheme(d.Scheme)
	symbols := func(r model.Routes) [4]string { return [4]string{r.Separator, r.SegmentSeparator, r.One, r.Many} }
	limit := c.cur.Bound(map[string]string{"too_many_segments": c.cur.Routes.Segments, "too_long": c.cur.Routes.Bytes}[reason])
	switch {
	case symbols(c.old.Routes) != symbols(c.cur.Routes):
		return c.cur.Routes.Pos
	case scheme == nil || reason == "wrong_scheme":
		return d.Where("routes")
	case limit != nil:
		return limit.Where("default")
	}
	keys := map[string]string{"missing_scheme": "schemeless", "reserved_segment": "reserved", "shape": "shapes"}
	return scheme.Where(cmp.Or(keys[reason], "depth"))
}

// wildcards reports a request field that took a selector and takes only a route.
func (c *comparison) wildcards(old, cur slot) {
	if old.Type == "selector" && cur.Type == "route" && old.in.form == oracle.Request {
		text := c.old.join(old.in.domain.Scheme, []string{c.old.Routes.Many})
		c.report(cur.Where("type"), Grammar, OldClient, c.witness(old.in.frame, old.encode(text)),
			"%s no longer accepts wildcards", cur.Name)
	}
}
