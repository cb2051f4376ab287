package nametest

import (
	"io/fs"
	"math"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"text/template"

	"github.com/fitzwire/fitz/codegen/load"
	"github.com/fitzwire/fitz/codegen/output"
	"github.com/fitzwire/fitz/codegen/overlay"
)

const (
	root      = "../../.."
	indexFile = "spec/fitz.yaml"
	wireFile  = "spec/wire.yaml"
	queueFile = "spec/domains/queue.yaml"
	trialFile = "spec/domains/trial.yaml"
)

// chunkSize limits the names in one record, because Pyright's time grows much faster than
// the branches of a function.
func chunkSize(role string) int {
	switch role {
	case "push": // a domain has only one
		return math.MaxInt
	case "variant": // each branch narrows the whole union
		return 25
	}
	return 100
}

// roles are the places that a name can have, as the templates in testdata call them.
var roles = []string{
	"argument", "option", "pager", "poll", "result", "member", "required", "value", "variant", "form", "method",
	"later", "job", "client", "push", "operation",
}

// probes has the names under test for each role.
type probes map[string][]string

// chunk is a record or an enumeration with some names of a role.
type chunk struct {
	Name  string
	Names []string
	stems map[string]bool
}

// placeholders returns probes with one harmless name in each role.
func placeholders() probes {
	p := probes{}
	for _, role := range roles {
		p[role] = []string{"a_" + role}
	}
	return p
}

// companion matches a name of the template, or one that a backend derives from it.
var companion = regexp.MustCompile(`(^|_)an?_[a-z]{2}`)

// collect returns the probes for the words of the languages and for the identifiers that placeholders add to the output.
func collect(t *testing.T, project []output.File) probes {
	withJob := mustGenerate(t, placeholders().jobTree(t))
	withQueue := mustGenerate(t, placeholders().queueTree(t))
	withTrial := mustGenerate(t, placeholders().tree(t))
	p := probes{}
	add := func(names []string, roles ...string) {
		for _, role := range roles {
			p[role] = append(p[role], names...)
		}
	}
	var own []string // the generator's own identifiers
	for _, name := range slices.DeleteFunc(harvest(project, withQueue), companion.MatchString) {
		_, probe, derived := strings.Cut(name, "probe_")
		role, _, _ := strings.Cut(probe, "_")
		switch {
		case !derived:
			own = append(own, name)
		case slices.Contains(roles, role) && role != "variant": // a variant's own name begins with that of its union
			add([]string{name}, role) // it can only collide in the probe that it comes from, which is the first chunk
		}
	}
	words := readWords(t)
	add(words, "argument", "option", "result", "member", "required", "value", "variant", "method", "client")
	add(own, "argument", "option", "result", "member", "value", "pager")
	// The code for these differs from that for arguments and results only in a few local variables.
	add(slices.DeleteFunc(slices.Clone(own), func(n string) bool { return strings.Contains(n, "_") }), "required", "form", "poll")
	add(slices.DeleteFunc(harvest(project, withJob), companion.MatchString), "job", "later")
	add([]string{"class", "self", "type"}, "job", "later")
	isProbe := func(name string) bool { return companion.MatchString(name) || strings.Contains(name, "probe_") }
	add(slices.DeleteFunc(clientMembers(withTrial), isProbe), "method", "client")
	for _, name := range slices.DeleteFunc(harvest(withQueue, withTrial), companion.MatchString) {
		// The names of an operation's codec begin with the domain's, as do some of the generator's own.
		if rest, ok := strings.CutPrefix(name, "trial_"); ok && !strings.Contains(rest, "_") {
			add([]string{rest}, "operation")
		}
		if !strings.Contains(name, "_") {
			add([]string{name}, "push")
		}
	}
	// The keys that document a specification belong to its own language, which rejects them as keys (DOC_KEY_NAME).
	for _, role := range []string{"value", "variant", "method", "client", "operation"} {
		p.remove(role, load.DocumentationKeys()...)
	}
	return p
}

func (p probes) remove(role string, names ...string) {
	p[role] = slices.DeleteFunc(p[role], func(name string) bool { return slices.Contains(names, name) })
}

// sample keeps every eighth name of the given roles, unless they have few, and starts elsewhere in each.
func (p probes) sample(sampled ...string) {
	const step, large = 8, 50
	for offset, role := range roles {
		if len(p[role]) < large || !slices.Contains(sampled, role) {
			continue
		}
		var kept []string
		for i := offset % step; i < len(p[role]); i += step {
			kept = append(kept, p[role][i])
		}
		p[role] = kept
	}
}

// readWords returns the keywords and inherited members of the languages as names of a specification.
func readWords(t *testing.T) (names []string) {
	text, err := os.ReadFile("testdata/words.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if !strings.HasPrefix(line, "#") {
			for word := range strings.FieldsSeq(line) {
				names = append(names, snake(word))
			}
		}
	}
	return names
}

// chunks divides the names of roles among records, so that no record has duplicates.
func (p probes) chunks(roles ...string) (all []*chunk) {
	for _, role := range roles {
		var chunks []*chunk
		seen := map[string]bool{}
		for _, name := range p[role] {
			if seen[name] {
				continue
			}
			seen[name] = true
			stem := strings.TrimPrefix(fold(name), "has") // Go has HasX alongside an optional X
			i := slices.IndexFunc(chunks, func(c *chunk) bool {
				return len(c.Names) < chunkSize(role) && !c.stems[stem]
			})
			if i < 0 {
				i = len(chunks)
				chunks = append(chunks, &chunk{Name: "probe_" + role + strings.Repeat("x", i), stems: map[string]bool{}})
			}
			chunks[i].Names = append(chunks[i].Names, name)
			chunks[i].stems[stem] = true
		}
		all = append(all, chunks...)
	}
	return all
}

// jobTree returns the source tree with probes among the options of a job.
func (p probes) jobTree(t *testing.T) *overlay.FS {
	tree := overlay.New(os.DirFS(root))
	queue := read(t, tree, queueFile)
	at := jobFields.FindStringSubmatchIndex(queue)
	if at == nil {
		t.Fatalf("%s has no field set job_options", queueFile)
	}
	tree.Put(queueFile, []byte(queue[:at[2]]+p.render(t, "job_options", 0)+queue[at[3]:]))
	// Only a user's capability may give a job an option that no data format stores.
	const head = "\ncapabilities:\n"
	const own = "  - {bit: 63, name: a_capability, announced: true, needs: lifecycle, doc: Options of a job.}\n"
	tree.Put(wireFile, []byte(strings.Replace(read(t, tree, wireFile), head, head+own, 1)))
	return tree
}

// jobFields has the line that starts the fields of job_options as its group.
var jobFields = regexp.MustCompile(`(?s)\n  job_options:.*?(\n    fields:[^\n]*\n)`)

// queueTree returns the source tree with the probes of the queue domain, whose client is hand-written.
func (p probes) queueTree(t *testing.T) *overlay.FS {
	tree := p.jobTree(t)
	queue := read(t, tree, queueFile) + "\nextra_numbers: [{from: 20000, to: 20999}]\n"
	for _, section := range []string{"enums", "structs", "unions", "operations"} {
		head := "\n" + section + ":"
		if !strings.Contains(queue, head+"\n") {
			queue += head + "\n"
		}
		queue = strings.Replace(queue, head+"\n", head+p.render(t, section, 20000), 1)
	}
	tree.Put(queueFile, []byte(queue))
	return tree
}

// tree returns the source tree with all probes.
func (p probes) tree(t *testing.T) *overlay.FS {
	tree := p.queueTree(t)
	tree.Put(trialFile, []byte(p.render(t, "trial", 21000)))
	const last = "    - domains/attachment.yaml\n"
	tree.Put(indexFile, []byte(strings.Replace(read(t, tree, indexFile), last, last+"    - domains/trial.yaml\n", 1)))
	return tree
}

// render executes a template, whose messages get the numbers after the given one.
func (p probes) render(t *testing.T, name string, number int) string {
	return p.renderWith(t, name, number, nil)
}

func (p probes) renderWith(t *testing.T, name string, number int, data any) string {
	templates := template.Must(template.New("").Funcs(template.FuncMap{
		"chunks": p.chunks,
		"number": func() int { number++; return number },
	}).ParseGlob("testdata/*.tmpl"))
	var b strings.Builder
	if err := templates.ExecuteTemplate(&b, name, data); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func read(t *testing.T, tree fs.FS, name string) string {
	text, err := fs.ReadFile(tree, name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
