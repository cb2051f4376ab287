package contract

import (
	"fmt"
	"strings"

	"github.com/fitzwire/fitz/codegen/contract"
	"github.com/fitzwire/fitz/codegen/contract/compat"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
)

type breakingCmd struct {
	Against string `required:"" type:"file" placeholder:"FILE" help:"The version of the contract that is deployed."`
}

// Help is the long help text.
func (*breakingCmd) Help() string {
	return `The command compares what each version writes with what the other reads, and shows each problem with a payload. "readers
first" and "writers first" name the services to deploy first. It exits with 100 on a break, if no order of deployment
suits the services, or if a file has errors. It needs no broker.`
}

// Run prints the findings, and then the order of deployment.
func (cmd *breakingCmd) Run(a *cli.App, group *Commands) error {
	now, err := group.load(a)
	if err != nil {
		return err
	}
	old, found, err := contract.Load(cmd.Against)
	if err != nil {
		return err
	}
	if len(found) == 1 && found[0].Rule == "YAML_EMPTY" { // which is what a failed "git show" leaves, and no break
		return fmt.Errorf("--against %s is empty; check the command that wrote it, or skip the comparison for a first version", cmd.Against)
	}
	if err := reportFindings(a, found); err != nil {
		return err
	}
	report, err := compat.Compare(old, now)
	if err != nil {
		return err
	}
	for _, f := range report.Findings {
		if err = a.PrintEither(findingObject(f), findingText(f)); err != nil {
			break
		}
	}
	for _, entry := range report.Abridged {
		a.Note("%s has more findings than are listed", entry)
	}
	if report.Breaks() { // also if nobody reads the output
		return &cli.Failure{Code: cli.ExitFindings, Err: fmt.Errorf("%s breaks %s", group.File, cmd.Against)}
	}
	stages, circular := report.Order()
	summary := map[string]any{"compatible": len(circular) == 0, "order": orEmpty(stages), "circular": orEmpty(circular)}
	if err == nil {
		err = a.PrintEither(summary, orderText(stages, circular))
	}
	if len(circular) > 0 {
		return &cli.Failure{Code: cli.ExitFindings, Err: fmt.Errorf("no order of deployment leads from %s to %s", cmd.Against, group.File)}
	}
	return err
}

// orEmpty returns a list that is not null in JSON.
func orEmpty[T any](list []T) []T { return append([]T{}, list...) }

func findingObject(f compat.Finding) map[string]any {
	object := map[string]any{
		"verdict": f.Verdict, "file": f.Pos.File, "line": f.Pos.Line, "column": f.Pos.Col,
		"entry": f.Entry, "part": f.Part, "path": f.Path, "problem": f.Problem,
	}
	if f.Effect != "" {
		object["reader"], object["effect"], object["witness"] = f.Reader, f.Effect, f.Witness
	}
	if f.Verdict == compat.Break {
		object["fix"] = f.Fix
	} else {
		object["deploy_first"], object["on_both_sides"] = orEmpty(f.First), orEmpty(f.OnBothSides())
	}
	return object
}

func findingText(f compat.Finding) string {
	remedy := f.Fix
	if len(f.First) > 0 {
		remedy = "deploy " + strings.Join(f.First, ", ") + " first"
	} else if remedy == "" {
		remedy = "deploy its " + string(f.Verdict)
	}
	if both := f.OnBothSides(); len(both) > 0 {
		remedy += fmt.Sprintf(", and use the change in %s only after all instances are replaced", strings.Join(both, ", "))
	}
	text := display.Text(fmt.Sprintf("%s:%d:%d: %s: %s %s%s: %s; %s",
		f.Pos.File, f.Pos.Line, f.Pos.Col, f.Verdict, f.Entry, f.Part, f.Path, f.Problem, remedy))
	switch {
	case f.TooLarge:
		text += "\n  the payload that shows it is larger than " + display.Size(compat.WitnessBytesMax)
	case f.Witness != nil:
		effect := string(f.Effect)
		switch f.Effect {
		case compat.Changes:
			effect = "loses a part of"
		case compat.Ignores:
			effect = "ignores a part of"
		}
		text += fmt.Sprintf("\n  the %s version %s %s", f.Reader, effect, display.Text(string(f.Witness)))
	}
	return text
}

// orderText returns the last line of the output. It does not call a change compatible whose payloads
// are rejected in whichever order the services are deployed.
func orderText(stages [][]string, circular []string) string {
	var steps []string
	for _, stage := range stages {
		steps = append(steps, strings.Join(stage, ", "))
	}
	if len(circular) > 0 {
		steps = append(steps, strings.Join(circular, ", ")+" (no order suits these: split the change into two releases)")
		return "unsafe as one release; deploy " + strings.Join(steps, ", then ")
	}
	if steps == nil {
		return "compatible"
	}
	return "compatible; deploy " + strings.Join(steps, ", then ")
}
