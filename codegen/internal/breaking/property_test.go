package breaking

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"gopkg.in/yaml.v3"

	"github.com/fitzwire/fitz/codegen/load"
	"github.com/fitzwire/fitz/codegen/model"
	"github.com/fitzwire/fitz/conformance/oracle"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/wire"
)

var editCount = flag.Int("edits", 30, "number of random edits in TestVerdictAgreesWithCodecs")

// peer is a codec, with the frames that it sends: the accepted golden vectors of its specification.
type peer struct {
	*version
	vectors map[string][]oracle.Vector
}

func newPeer(t *testing.T, spec *model.Spec) *peer {
	t.Helper()
	v, err := newVersion(spec)
	if err != nil {
		t.Fatal(err)
	}
	return &peer{v, map[string][]oracle.Vector{}}
}

func (p *peer) sends(t *testing.T, domain string) []oracle.Vector {
	t.Helper()
	if p.vectors[domain] == nil {
		all, err := p.codec.DomainVectors(domain)
		if err != nil {
			t.Fatal(err)
		}
		// Unknown numbers and later bytes stand for a future version. This one never sends them. No edit concerns
		// the frames that fill a record, and they are slow to compare.
		p.vectors[domain] = slices.DeleteFunc(all, func(v oracle.Vector) bool {
			return v.Verdict != oracle.Accept || strings.Contains(v.ID, "/unknown-") || len(v.Bytes) > 40000 ||
				slices.ContainsFunc(p.codec.Annotate(v.Dir, v.Bytes), isLaterBytes)
		})
		// The golden vectors lack the second layout of a reply.
		for _, f := range p.frames {
			if f.domain.Name != domain || f.op == nil || !f.op.Twin {
				continue
			}
			for _, record := range everyVariant(f.root()) {
				v := oracle.Vector{ID: f.String(), Message: f.message, Form: f.form, Dir: f.dir, Bytes: record}
				p.vectors[domain] = append(p.vectors[domain], v)
			}
		}
	}
	return p.vectors[domain]
}

// everyVariant encodes a frame with each variant of each union in it.
func everyVariant(g group) [][]byte {
	records := [][]byte{g.full()}
	for i := range g.fields {
		s := g.slot(i)
		if s.Elem != "" {
			s = s.element()
		}
		if inner := g.domain.Struct(s.Type); inner != nil {
			records = append(records, everyVariant(s.inside(inner.Pos, inner.Fields, ""))...)
		}
		if union := g.domain.Union(s.Type); union != nil {
			for _, v := range union.Variants {
				records = append(records, everyVariant(s.inside(v.Pos, v.Fields, v.Name))...)
			}
		}
	}
	return records
}

func isLaterBytes(s oracle.Span) bool { return strings.HasSuffix(s.Path, "later bytes") }
func isAdded(s oracle.Span) bool      { return strings.Contains(s.Path, "added") }

// understands reports whether the receiver reads a frame as the sender meant it, as far as the receiver knows its fields.
func understands(receiver, sender *peer, v oracle.Vector) bool {
	meanings := func(p *peer) (spans []oracle.Span) {
		for _, s := range p.codec.Annotate(v.Dir, v.Bytes) {
			if !isAdded(s) && !isLaterBytes(s) {
				// A receiver keeps a new error code, or a new value of an open enumeration, as a number without a name.
				s.Text = strings.TrimSuffix(strings.TrimSuffix(s.Text, " extra"), " SESSION_EXTRA")
				s.Path = strings.Replace(s.Path, "renamed_", "", 1)
				spans = append(spans, s)
			}
		}
		return spans
	}
	rec, mistake := receiver.codec.Decode(v.Dir, v.Bytes)
	if mistake == nil && rec.Message == "" {
		return strings.HasSuffix(v.Message, ".added") // nothing is lost when a client ignores a message that it never knew
	}
	return mistake == nil && slices.Equal(meanings(sender), meanings(receiver))
}

// exchange sends every frame of a domain from the old peer to the new one and back. It returns who breaks, and how.
func exchange(t *testing.T, old, cur *peer, e *editor, compiled func(oracle.Vector)) (broken Peers, evidence []string) {
	note := func(who Peers, format string, args ...any) {
		if broken|who != broken {
			evidence = append(evidence, fmt.Sprintf(format, args...))
		}
		broken |= who
	}
	for _, v := range old.sends(t, e.domain) {
		if !understands(cur, old, v) {
			note(sender(v.Dir), "the new codec misreads %s", v.ID)
		}
	}
	for _, v := range cur.sends(t, e.domain) {
		compiled(v)
		if e.gated && slices.ContainsFunc(cur.codec.Annotate(v.Dir, v.Bytes), isAdded) {
			continue
		}
		_, mistake := old.codec.Decode(v.Dir, v.Bytes)
		answered := mistake != nil && !mistake.Structural() && v.Form == oracle.Request && sameFields(old, cur, v)
		if !answered && !understands(old, cur, v) {
			note(receiver(v.Dir), "the old codec misreads %s", v.ID)
		}
	}
	for _, row := range old.Errors {
		if now, _ := cur.codec.Error(row.Code); now.Name != row.Name {
			note(Both, "the code %d is not %s any more", row.Code, row.Name)
		}
	}
	return broken, evidence
}

// sameFields reports whether both peers find the same fields at the same offsets of a frame.
func sameFields(a, b *peer, v oracle.Vector) bool {
	return slices.Equal(a.codec.Annotate(v.Dir, v.Bytes), b.codec.Annotate(v.Dir, v.Bytes))
}

// compiledCheck returns a function that feeds a frame to the generated Go codec and expects what the released oracle
// makes of it. It covers the messages whose golden vectors are still those of the release.
func compiledCheck(t *testing.T, old *peer) (check func(*testing.T, oracle.Vector), checked *int) {
	spec, err := load.Wire(os.DirFS(specDir), "fitz.yaml")
	if err != nil {
		t.Fatal(err)
	}
	today := newPeer(t, spec)
	frames := func(p *peer) map[string]string {
		all := map[string]string{}
		for _, d := range old.Domains {
			for _, v := range p.sends(t, d.Name) {
				all[v.Message] += string(v.Bytes)
			}
		}
		return all
	}
	then, now := frames(old), frames(today)
	checked = new(int)
	return func(t *testing.T, v oracle.Vector) {
		rec, mistake := old.codec.Decode(v.Dir, v.Bytes)
		if rec.Message == "" || v.Form == oracle.Refusal || then[rec.Message] != now[rec.Message] ||
			mistake != nil && mistake.Class == oracle.BadRoute { // the broker parses routes after the codec
			return
		}
		*checked++
		if got := compiledAccepts(t, v); got != (mistake == nil) {
			t.Errorf("%s: the generated codec accepts it: %v; the oracle finds: %v", v.ID, got, mistake)
		}
	}, checked
}

func compiledAccepts(t *testing.T, v oracle.Vector) bool {
	rec, _, err := codec.NextRecord(v.Bytes)
	if err != nil {
		t.Fatal(err)
	}
	return slices.ContainsFunc(wire.Messages, func(m wire.MessageLayout) bool {
		travels := v.Dir == oracle.Up && m.ToBroker || v.Dir == oracle.Down && m.ToClient
		return travels && m.Type == wire.MessageType(rec.Type) && m.New().DecodeValue(rec.Value) == nil
	})
}

// For random edits of the release, Compare names exactly the peers that misread each other's frames. The frames are the
// golden vectors of both versions, which Compare does not use. Both codecs are the oracle; the old one is also checked
// against the generated Go codec.
func TestVerdictAgreesWithCodecs(t *testing.T) {
	old := newPeer(t, release(t))
	compiled, checked := compiledCheck(t, old)
	verdicts, ran := map[Peers]int{}, 0
	for seed := range *editCount {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			e := &editor{t: t, random: rand.New(rand.NewPCG(uint64(seed), 0)), files: sourcesOf(old.Spec)}
			what := ""
			for what == "" {
				e.domain, e.docs = pick(e, old.Domains...).Name, map[string]*yaml.Node{}
				what = edits[seed%len(edits)](e)
			}
			t.Logf("%s: %s", e.domain, what)
			cur := e.peer()
			found := compareVersions(old.version, cur.version)
			var verdict Peers
			for _, f := range found {
				verdict |= f.Breaks
				if f.Witness.Bytes == nil || !f.Witness.differs() {
					t.Errorf("the witness shows nothing:\n%s", f)
				}
			}
			broken, evidence := exchange(t, old, cur, e, func(v oracle.Vector) { compiled(t, v) })
			if verdict != broken {
				t.Errorf("the codecs break %s %q, but the verdict is %s:\n%v", broken, evidence, verdict, found)
			}
			verdicts[verdict]++
			ran++
		})
	}
	t.Logf("verdicts %v; %d frames checked with the generated codec", verdicts, *checked)
	if ran == *editCount && (len(verdicts) < 4 || *checked == 0) { // -run may select single seeds
		t.Error("the edits must produce each of the four verdicts and reach the generated codec")
	}
}
