package doctest

import (
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/codegen/load"
	"github.com/fitzwire/fitz/codegen/model"
	"github.com/fitzwire/fitz/codegen/rules"
)

const (
	lawsPage  = "docs/development/architecture.md"
	specIndex = "spec/fitz.yaml"
)

// law is one section of the page of laws.
type law struct {
	title  string
	checks []*model.Proof
}

var (
	lawSection = regexp.MustCompile(`(?m)^### (.+)\n\n> .+\n\nWhy: .+\n\nEnforced by: (.+)$`)
	lawHeading = regexp.MustCompile(`(?m)^### `)
	namedCheck = regexp.MustCompile("^(rule|test|scenario|generated) `([^`]+)`$")
)

// laws reads the page of laws. A section of another form is an error.
func laws(text string) (out []law, err error) {
	for _, match := range lawSection.FindAllStringSubmatch(text, -1) {
		l := law{title: match[1]}
		for _, check := range strings.Split(match[2], ", ") {
			parts := namedCheck.FindStringSubmatch(check)
			if parts == nil {
				return nil, fmt.Errorf("%s: %q names no check", l.title, check)
			}
			l.checks = append(l.checks, &model.Proof{Pos: model.Pos{File: lawsPage}, Kind: parts[1], Target: parts[2]})
		}
		out = append(out, l)
	}
	if n := len(lawHeading.FindAllString(text, -1)); n == 0 || n != len(out) {
		return nil, fmt.Errorf("%d laws, of which %d have a statement, a reason and what enforces them", n, len(out))
	}
	return out, nil
}

// unknownChecks returns the findings of the generator about checks that do not exist, when an invariant named these.
func unknownChecks(tree fs.FS, checks []*model.Proof) ([]string, error) {
	spec, list, err := load.FS(tree, specIndex)
	if err != nil || len(list) > 0 {
		return nil, fmt.Errorf("the specification: %v %v", err, list)
	}
	spec.Invariants = append(spec.Invariants, &model.Invariant{Number: len(spec.Invariants) + 1, State: "enforced", Checks: checks})
	list, err = rules.Check(tree, spec)
	if err != nil {
		return nil, err
	}
	var out []string
	for _, f := range list {
		if f.Pos.File == lawsPage {
			out = append(out, f.String())
		}
	}
	return out, nil
}

// missingInvariants returns the rows of enforced invariants that a text lacks.
func missingInvariants(text string, all []*model.Invariant) (out []string) {
	for _, i := range all {
		if row := fmt.Sprintf("| %d | %s |", i.Number, i.Doc); i.State == "enforced" && !strings.Contains(text, "\n"+row+"\n") {
			out = append(out, row)
		}
	}
	return out
}

// Every law names a check that exists, and the page has the text of every enforced invariant.
func TestLaws(t *testing.T) {
	tree := os.DirFS(root)
	text := read(t, lawsPage)
	all, err := laws(text)
	if err != nil {
		t.Fatal(err)
	}
	spec, _, err := load.FS(tree, specIndex)
	if err != nil || len(spec.Invariants) == 0 {
		t.Fatalf("%d invariants, %v", len(spec.Invariants), err)
	}
	for _, row := range missingInvariants(text, spec.Invariants) {
		t.Errorf("%s lacks %s", lawsPage, row)
	}
	var checks []*model.Proof
	for _, l := range all {
		checks = append(checks, l.checks...)
	}
	problems, err := unknownChecks(tree, checks)
	if err != nil {
		t.Fatal(err)
	}
	for _, problem := range problems {
		t.Error(problem)
	}
}

func TestBrokenLawsAreFound(t *testing.T) {
	good := "### A\n\n> b.\n\nWhy: c.\n\nEnforced by: rule `CLAUSE_PROOF`, test `internal/dev/doctest TestLaws`\n"
	all, err := laws(good)
	if err != nil || len(all) != 1 || len(all[0].checks) != 2 {
		t.Fatalf("%+v, %v", all, err)
	}
	for _, bad := range []string{"", "### A\n\n> b.\n\nWhy: c.\n", strings.Replace(good, "rule `", "law `", 1), strings.Replace(good, "Why: c.", "c.", 1)} {
		if _, err := laws(bad); err == nil {
			t.Errorf("%q is taken", bad)
		}
	}
	problems, err := unknownChecks(os.DirFS(root), []*model.Proof{
		all[0].checks[0], all[0].checks[1],
		{Pos: model.Pos{File: lawsPage}, Kind: "test", Target: "internal/dev/doctest TestNoSuchThing"}, {Pos: model.Pos{File: lawsPage}, Kind: "rule", Target: "NO_SUCH_RULE"},
		{Pos: model.Pos{File: lawsPage}, Kind: "scenario", Target: "lease/NO-SUCH"}, {Pos: model.Pos{File: lawsPage}, Kind: "generated", Target: "no_such"},
	})
	if err != nil || len(problems) != 4 {
		t.Errorf("%q, %v", problems, err)
	}
	invariants := []*model.Invariant{{Named: model.Named{Doc: "a."}, Number: 1, State: "enforced"}, {Named: model.Named{Doc: "b."}, Number: 2, State: "enforced"}, {Number: 3}}
	if got := missingInvariants("\n| 1 | a. |\n| 2 | c. |\n", invariants); !slices.Equal(got, []string{"| 2 | b. |"}) {
		t.Errorf("%q", got)
	}
}
