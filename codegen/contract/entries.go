package contract

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/internal/cron"
)

// entryKinds has streams before consumers, which refer to them.
var entryKinds = []EntryKind{Queue, Stream, Consumer, Key, Call, Notices}

// entryForms describes each kind of entry: what messages call it, its keys, and those of them that
// name its types.
var entryForms = map[EntryKind]struct {
	what            string
	keys            keys
	payload, result string
}{
	Queue:    {"a queue", keys{[]string{"route", "job"}, []string{"description", "parameters", "result", "policy"}}, "job", "result"},
	Stream:   {"a stream", keys{[]string{"route", "record"}, []string{"description", "parameters", "retention"}}, "record", ""},
	Consumer: {"a consumer", keys{[]string{"route", "of"}, []string{"description", "result", "order", "policy"}}, "", "result"},
	Key:      {"a keyspace", keys{[]string{"route", "value"}, []string{"description", "parameters"}}, "value", ""},
	Call:     {"a call", keys{[]string{"route", "request", "response"}, []string{"description", "parameters"}}, "request", "response"},
	Notices:  {"a notice", keys{[]string{"route", "body"}, []string{"description", "parameters"}}, "body", ""},
}

var scheduleKeys = keys{[]string{"route", "cron", "to", "job"}, []string{"description", "parameters"}}

// verbKinds lists the entries that each verb applies to.
var verbKinds = map[Verb][]EntryKind{
	Sends: {Queue}, Awaits: {Queue, Consumer}, Consumes: {Queue, Consumer}, Manages: {Queue, Consumer},
	Appends: {Stream}, Reads: {Stream, Key, Notices}, Writes: {Key},
	Calls: {Call}, Serves: {Call}, Publishes: {Notices},
}

// verbsOf lists the verbs that apply to a kind, or all verbs for the empty kind.
func verbsOf(kind EntryKind) []string {
	var verbs []string
	for verb, kinds := range verbKinds {
		if kind == "" || slices.Contains(kinds, kind) {
			verbs = append(verbs, string(verb))
		}
	}
	slices.Sort(verbs)
	return verbs
}

func (r *reader) entry(kind EntryKind, key, n *yaml.Node) {
	c, form := r.contract, entryForms[kind]
	e := &Entry{Kind: kind, Name: key.Value, Pos: r.pos(key), Description: r.description(n)}
	c.Entries = append(c.Entries, e)
	if c.entries[e.Name] == nil {
		c.entries[e.Name] = e
	}
	if !r.mapping(n, form.what, form.keys) {
		return
	}
	value := func(name string) *yaml.Node {
		if !slices.Contains(form.keys.all(), name) {
			return nil
		}
		return get(n, name)
	}
	e.Payload, e.Result = r.typeNamed(value(form.payload), form.payload), r.typeNamed(value(form.result), form.result)
	e.Route = r.route(value("route"), kind.Scheme())
	if kind == Consumer {
		r.withoutParameters(e.Route, form.what)
		if size, most := len(e.Route.Text), bounds.StreamConsumerQueueBytesMax; size > most {
			r.add(value("route"), "LIMIT",
				fmt.Sprintf("the route has %d bytes, and the broker's limit for a consumer is %d", size, most),
				"shorten it")
		}
		e.Order = r.order(value("order"))
		if e.Of = r.entryNamed(value("of"), "of", Stream); e.Of != nil {
			e.Payload = e.Of.Payload
		}
		e.Policy = r.policy(value("policy"))
		return
	}
	r.parameters(e.Route, value("parameters"))
	e.Policy, e.Retention = r.policy(value("policy")), r.settings(value("retention"), "retention", retentionFields())
	r.needExact(e.Route, e.Policy, "policy")
	r.needExact(e.Route, e.Retention, "retention")
}

// entryNamed resolves the name of an entry that must be of one kind. It returns nil after an error.
func (r *reader) entryNamed(n *yaml.Node, what string, kind EntryKind) *Entry {
	name, ok := r.text(n, what)
	if !ok {
		return nil
	}
	e := r.findEntry(Value{Text: name, Pos: r.pos(n)})
	if e != nil && e.Kind != kind {
		r.add(n, "ENTRY_KIND", fmt.Sprintf("%.60q is %s", name, entryForms[e.Kind].what), "name "+entryForms[kind].what)
		return nil
	}
	return e
}

func (r *reader) findEntry(name Value) *Entry {
	e := r.contract.entries[name.Text]
	if e == nil {
		r.found.Add(name.Pos, "ENTRY_UNKNOWN", fmt.Sprintf("there is no entry %.60q", name.Text),
			r.suggest(name.Text, maps.Keys(r.contract.entries), "declare it, and write its name here rather than its route"))
	}
	return e
}

func (r *reader) schedules(section *yaml.Node) {
	names := r.namespace("schedule", "_-")
	for key, n := range pairs(section) {
		names.declare(key.Value, r.pos(key))
		if !r.mapping(n, "a schedule", scheduleKeys) {
			continue
		}
		s := &Schedule{Name: key.Value, Pos: r.pos(key), Description: r.description(n)}
		r.contract.Schedules = append(r.contract.Schedules, s)
		s.Route = r.route(get(n, "route"), "schedule")
		r.withoutParameters(s.Route, "a schedule")
		s.Cron = r.cron(get(n, "cron"))
		if s.To = r.entryNamed(get(n, "to"), "to", Queue); s.To == nil {
			continue
		}
		s.Queue = r.arguments(s.To.Route, n)
		job := get(n, "job")
		if job == nil || s.To.Payload == nil {
			continue
		}
		s.Job = appendJSON(nil, job, s.To.Payload)
		if size := len(s.Route.Text) + len(s.Cron) + len(s.Queue) + len(s.Job); size > bounds.ScheduleEntryBytesMax {
			r.add(job, "LIMIT", fmt.Sprintf("the schedule has %d bytes, and the broker's limit is %d", size, bounds.ScheduleEntryBytesMax),
				"shorten the job")
			continue
		}
		r.job(job, s.To.Payload)
	}
}

func (r *reader) cron(n *yaml.Node) string {
	text, ok := r.text(n, "cron")
	if !ok {
		return ""
	}
	text = strings.TrimSpace(text)
	if len(text) > bounds.ScheduleCronBytesMax {
		r.add(n, "CRON", fmt.Sprintf("the expression is longer than %d bytes", bounds.ScheduleCronBytesMax), "use ranges and steps")
	} else if _, err := cron.Parse(text); err != nil {
		r.add(n, "CRON", err.Error(), `write five fields such as "0 7 * * MON-FRI", and try them with "fitz schedule next"`)
	} else if mistake := cron.Warning(text); mistake != "" {
		r.add(n, "CRON", mistake, "remove that part, because the broker rejects the schedule")
	}
	return text
}

func (r *reader) services(section *yaml.Node) {
	names := r.namespace("service", "_-.")
	known := keys{optional: append(verbsOf(""), "description")}
	for key, n := range pairs(section) {
		names.declare(key.Value, r.pos(key))
		r.mapping(n, "a service", known)
		s := &Service{Name: key.Value, Pos: r.pos(key), Description: r.description(n)}
		r.contract.Services = append(r.contract.Services, s)
		for key, list := range pairs(n) {
			verb := Verb(key.Value)
			if verbKinds[verb] == nil {
				continue
			}
			for _, name := range r.texts(list, key.Value) {
				switch e := r.findEntry(name); {
				case e == nil:
				case slices.Contains(verbKinds[verb], e.Kind):
					s.Uses = append(s.Uses, Use{verb, e, name.Pos})
					e.awaited = e.awaited || verb == Awaits
				default:
					r.found.Add(name.Pos, "ENTRY_KIND", fmt.Sprintf("%.60q is %s, which no service %s", e.Name, entryForms[e.Kind].what, verb),
						"list it under "+oneOf(verbsOf(e.Kind)))
				}
			}
		}
	}
}
