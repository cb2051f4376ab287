package descriptor

import (
	"regexp"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/model"
)

// Names that generated methods use for themselves in some language.
var (
	takenMethods = strings.Fields("client clone engine")
	takenFields  = strings.Fields(`ask bytes_of c cancellation_token client cmp copy_of context core ctx cursor e encoder
		err field in invalid item iter listing_page naming o one operation options page paged pages r replace reply
		request resumed route_grammar sdk self signal time units v wire`)
	takenMembers = strings.Fields("clone deconstruct equals field get_hash_code to_string")
	helperName   = regexp.MustCompile(`^(encode|decode|unless)(_|$)`)
)

// unitSuffix would be wrong in a name whose value has the type or unit of the language.
var unitSuffix = regexp.MustCompile(`_(ms|millis|s|secs|seconds)$`)

// PublicName is a type that generated methods add to the SDKs.
type PublicName struct {
	Name string
	Pos  model.Pos
}

// PublicNames returns the names of all types that generated methods add to the SDKs.
func (p *Protocol) PublicNames() (names []PublicName) {
	for _, t := range p.PublicTypes() {
		if t.Enum != nil {
			names = append(names, PublicName{t.Name, t.Enum.Pos})
			for _, word := range t.Enum.Values { // constants in Go
				names = append(names, PublicName{t.Name + "_" + word.Name, word.Pos})
			}
			continue
		}
		names = append(names, PublicName{t.Name, t.Record.Pos})
	}
	for _, m := range p.Methods() {
		if m.OptionsName != "" {
			names = append(names, PublicName{m.OptionsName, m.Where("method")})
		}
	}
	return names
}

// checkPublicNames reports the first name that would not compile in some language. Collisions with hand-written code
// are found by package codegen, which reads that code.
func (p *Protocol) checkPublicNames() error {
	for _, m := range p.Methods() {
		if err := p.checkMethodNames(m); err != nil {
			return err
		}
	}
	for _, t := range p.PublicTypes() {
		if err := checkValueNames(t.Fields, append([]string{t.Name}, takenMembers...)); err != nil {
			return err
		}
	}
	seen := map[string]bool{}
	for _, d := range p.Domains {
		seen[d.Name+"methods"] = true
	}
	for _, n := range p.PublicNames() {
		folded := strings.ReplaceAll(n.Name, "_", "")
		if seen[folded] {
			return Errorf(n.Pos, "the public type %s needs a name of its own", n.Name)
		}
		seen[folded] = true
	}
	return nil
}

func (p *Protocol) checkMethodNames(m *Method) error {
	handWritten := func(name *model.TelemetryName) bool { return name.Text == m.Text() }
	if slices.ContainsFunc(p.SDK.Telemetry.Operations, handWritten) || slices.Contains(takenMethods, m.SDKName) {
		return Errorf(m.Where("method"), "the SDKs have a method %s already", m.Text())
	}
	if m.Result != nil && !strings.HasPrefix(m.Result.Name, m.Domain.Name+"_") {
		return Errorf(m.Where("method"), "the result needs a name of its own that begins with %s_", m.Domain.Name)
	}
	if m.OptionsName != "" && !strings.HasSuffix(m.OptionsName, "_options") {
		return Errorf(m.Where("method/options"), "the name of an options type ends in _options")
	}
	return checkValueNames(m.Inputs(), slices.Concat(takenFields, takenMembers, []string{m.OptionsName}))
}

func checkValueNames(values []*Value, taken []string) error {
	for _, v := range values {
		if slices.Contains(taken, v.Name) || helperName.MatchString(v.Name) {
			return Errorf(v.Pos, "%s: the generated method needs that name itself", v.Name)
		}
		if (v.Shape == Duration || v.Shape == Instant) && unitSuffix.MatchString(v.Name) {
			return Errorf(v.Pos, "%s: a time of a generated method has no unit in its name, because languages have their own",
				v.Name)
		}
		taken = append(taken, v.Name)
		switch v.Shape {
		case Duration:
			taken = append(taken, v.Name+"_ms") // its name in TypeScript
		case Switch:
			taken = append(taken, "is_"+v.Name) // its name in C#
		}
	}
	return nil
}
