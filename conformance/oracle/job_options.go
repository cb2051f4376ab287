package oracle

import (
	"maps"
	"slices"
	"strings"
)

// jobOptions returns one example of the field sets job_options and job_times, or none while they
// are empty. Generated methods get those fields like any other. The example is for the outbox,
// commits and large batches, which SDKs implement by hand.
func (s *Spec) jobOptions() []any {
	batch := s.byName["queue.enqueue_batch"]
	if batch == nil {
		return nil
	}
	entry := batch.layout.find("entries").elem.part
	set := entry.only(func(f *field) bool {
		return f.set == "job_options" || f.set == "job_times" || f.fraction != nil
	})
	if len(set.fields) == 0 {
		return nil
	}
	example := func(v Value) map[string]any {
		return map[string]any{"options": publicFields(set, v, asArgument), "sent": plain(matcher(set, v))}
	}
	// The times exclude or limit each other, so they are only tried alone.
	options := set.only(func(f *field) bool { return f.set == "job_options" })
	samples, full := (&maker{s: s}).distinct(set, batch.domain, 0), (&maker{s: s}).distinct(options, batch.domain, 0)
	alone := func(f *field, value any) Value {
		if f.name == "replace" { // it needs a unique key
			return Value{f.name: value, "unique": full["unique"]}
		}
		return Value{f.name: value}
	}
	cases := []any{example(full), example(Value{})}
	for _, v := range edgeVariants(options, full) {
		cases = append(cases, example(v))
	}
	var invalid, needs []any
	for _, f := range set.fields {
		for _, value := range f.settings(samples[f.name]) {
			cases = append(cases, example(alone(f, value)))
		}
		if f.needs != "" && !s.isRequired(f.needs) {
			needs = append(needs, map[string]any{
				"name": f.name, "capability": f.needs,
				"options": publicFields(set, alone(f, samples[f.name]), asArgument),
			})
		}
	}
	for _, v := range invalidVariants(options, full, batch.domain) {
		invalid = append(invalid, publicFields(set, v, asArgument))
	}

	// The first batch would fit one record if its options took no room.
	const otherFields = 256
	record, entries, parts := s.wire.recordMax, int(s.Bound("queue_batch_max")), int(s.Bound("commit_parts_max"))
	jobs := jobMaker{example(full), example(Value{})}
	return []any{map[string]any{
		"cases": cases, "invalid": invalid, "needs": needs,
		"batches": []any{jobs.many(entries, (record-otherFields)/entries-entry.smallest()), jobs.many(entries, 3*record/entries)},
		"commit":  jobs.many(parts, 3*record/parts), "outbox": jobs.many(entries/2, 3*record/entries),
	}}
}

// only returns a layout of the values that match.
func (l *layout) only(match func(*field) bool) *layout {
	return &layout{fields: slices.DeleteFunc(l.values(), func(f *field) bool { return !match(f) })}
}

// jobMaker makes lists of jobs from one example with all options and one with none.
type jobMaker struct{ all, none map[string]any }

// many returns jobs with bodies of one size: as entries of send_many, as parts of a commit, and as matchers of what is sent.
// Every third has no options, so that options that move to another job show.
func (j jobMaker) many(count, size int) map[string]any {
	var entries, parts, sent []any
	body, digits := strings.Repeat("x", size), strings.Repeat("78", size)
	for i := range count {
		job := j.all
		if i%3 == 0 {
			job = j.none
		}
		options := job["options"].(map[string]any)
		entry, matcher := maps.Clone(options), maps.Clone(job["sent"].(map[string]any))
		entry["body"], matcher["body"] = body, body
		entries, sent = append(entries, entry), append(sent, matcher)
		parts = append(parts, map[string]any{"kind": "send", "route": "queue://r/a/k", "bytes": digits, "options": options})
	}
	return map[string]any{"entries": entries, "parts": parts, "sent": sent}
}
