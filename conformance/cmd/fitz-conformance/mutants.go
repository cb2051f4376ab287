package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/fitzwire/fitz/conformance/kit"
	"github.com/fitzwire/fitz/conformance/mutants"
	"github.com/fitzwire/fitz/internal/dev/change"
	"github.com/fitzwire/fitz/internal/plainjson"
)

// mutantsCommand shows that the suite notices every fault that is seeded into broker and SDK.
type mutantsCommand struct {
	Only         []string `help:"Only mutants whose names match one of these patterns: lease.*." placeholder:"GLOB"`
	ChangedSince string   `help:"Only mutants whose package, scenarios or entry changed since this revision. auto means the merge base with main, or on main the previous commit; without history it acts like --quick." placeholder:"REV"`
	Quick        bool     `help:"Only one mutant per package." xor:"sample"`
	Transport    []string `help:"Run the scenarios over these transports (default: tcp, or the only one that a scenario has)." enum:"tcp,ws" placeholder:"tcp,ws"`
	Seed         string   `help:"Random seed (default: chosen and printed)." placeholder:"N"`
	Slots        int      `help:"Mutants to run in parallel (default: one per CPU)." default:"0"`
	JSON         string   `help:"Write the full report to this file; - means standard output." placeholder:"FILE" name:"json"`
	Quiet        bool     `help:"Print only mutants that are not killed." short:"q"`
	Programs     string   `help:"Cache builds in this directory." placeholder:"DIR"`
	Discover     bool     `help:"For each mutant, run every scenario that names a rule it breaks, and print which ones catch it, without a verdict."`

	Sample *time.Duration `help:"Only a sample that takes about this long on two cores, picked by the commit's hash. The mutants of --changed-since (default: auto) come first." placeholder:"3m" xor:"sample"`
	Part   string         `help:"Only part K of N. Together the N parts cover every mutant once." placeholder:"K/N"`
}

func (m *mutantsCommand) run(ctx context.Context, root string, stdout io.Writer) error {
	tree, err := open(root)
	if err != nil {
		return err
	}
	seeded, err := mutants.Load(kit.Files(tree.Root))
	if err != nil {
		return err
	}
	runner := &mutants.Runner{Tree: tree, Options: mutants.Options{Transports: m.Transport, Slots: m.Slots}}
	if runner.Options.Seed, err = seedOf(m.Seed); err != nil {
		return err
	}
	list, err := m.choose(ctx, stdout, runner, seeded)
	if err != nil || len(list) == 0 {
		return err
	}
	folder := m.Programs
	if folder == "" {
		if folder, err = os.MkdirTemp("", "fitz-conformance-"); err != nil {
			return err
		}
		defer func() { _ = os.RemoveAll(folder) }()
	}
	if err := m.build(ctx, runner, folder, seeded); err != nil {
		return err
	}
	if m.Discover {
		return m.discover(ctx, stdout, runner, list)
	}
	runner.Options.Progress = func(done, of int, r *mutants.Result) {
		if !m.Quiet || r.Verdict != mutants.Killed {
			fmt.Fprintf(stdout, "[%d/%d] %-11s %s (%d ms)\n", done, of, r.Verdict, r.ID, r.Duration.Milliseconds())
		}
	}
	report, err := runner.Run(ctx, list)
	if err != nil {
		return err
	}
	report.All = len(seeded)
	printMutants(stdout, report)
	if err := m.write(report, stdout); err != nil {
		return err
	}
	if !report.OK() {
		return errFailed
	}
	return nil
}

// choose selects faults and prints them. An empty list means that there is nothing to do.
func (m *mutantsCommand) choose(ctx context.Context, stdout io.Writer, r *mutants.Runner, list []mutants.Mutant) ([]mutants.Mutant, error) {
	all := len(list)
	list, err := mutants.Matching(list, m.Only)
	if err != nil {
		return nil, &usageError{err}
	}
	if m.Part != "" {
		if list, err = mutants.Part(list, m.Part); err != nil {
			return nil, &usageError{err}
		}
		fmt.Fprintf(stdout, "%d of %d mutants are in part %s\n", len(list), all, m.Part)
	}
	if m.Sample != nil {
		return m.sample(ctx, stdout, r.Tree, list)
	}
	quick := m.Quick
	if m.ChangedSince != "" {
		changes, err := mutants.Since(ctx, r.Tree.Root, m.ChangedSince)
		switch {
		case err == nil:
			list = mutants.Touched(list, r.Tree.Scenarios, changes)
			fmt.Fprintf(stdout, "note: %d of %d faults concern what was changed since %s\n", len(list), all, changes.Since)
		case errors.Is(err, change.ErrNoHistory):
			quick = true
			fmt.Fprintln(stdout, err)
		default:
			return nil, &usageError{err}
		}
	}
	if quick {
		list = mutants.Quick(list)
		fmt.Fprintf(stdout, "%d of %d faults, one of every package\n", len(list), all)
	}
	return list, nil
}

// sample selects the current commit's sample, and prints its size.
func (m *mutantsCommand) sample(ctx context.Context, stdout io.Writer, tree *kit.Tree, list []mutants.Mutant,
) ([]mutants.Mutant, error) {
	if *m.Sample <= 0 {
		return nil, &usageError{errors.New("--sample must be positive, such as 3m")}
	}
	var affected []mutants.Mutant
	switch changes, err := mutants.Since(ctx, tree.Root, cmp.Or(m.ChangedSince, change.Auto)); {
	case err == nil:
		affected = mutants.Touched(list, tree.Scenarios, changes)
	case errors.Is(err, change.ErrNoHistory):
		fmt.Fprintln(stdout, "no mutant counts as affected:", change.ErrNoHistory)
	default:
		return nil, &usageError{err}
	}
	commit, err := change.Head(ctx, tree.Root)
	picker := "commit " + commit
	if err != nil {
		picker = "a tree without commits"
	}
	sample := mutants.Sample(list, affected, tree.Scenarios, commit, *m.Sample)
	fmt.Fprintf(stdout, "note: %d of %d mutants, including %d of %d affected ones, are the sample of %s\n",
		len(sample), len(list), min(len(sample), len(affected)), len(affected), picker)
	return sample, nil
}

// build builds the programs twice, without faults and with all of them.
func (m *mutantsCommand) build(ctx context.Context, r *mutants.Runner, folder string, list []mutants.Mutant) error {
	plain, mutated := mutants.Folders(folder)
	var err error
	if !m.Discover {
		if r.Plain, err = mutants.Build(ctx, r.Tree, plain); err != nil {
			return err
		}
	}
	r.Mutated, err = mutants.BuildSeeded(ctx, r.Tree, mutated, list)
	return err
}

func (m *mutantsCommand) discover(ctx context.Context, stdout io.Writer, r *mutants.Runner, list []mutants.Mutant) error {
	for _, one := range list {
		found, err := r.Discover(ctx, one)
		if err != nil {
			return err
		}
		fmt.Fprintf(stdout, "%s: %s\n", one.ID, strings.Join(found, " "))
	}
	return nil
}

func (m *mutantsCommand) write(report *mutants.Report, stdout io.Writer) error {
	if m.JSON == "" {
		return nil
	}
	text, err := json.MarshalIndent(report, "", "  ")
	if err != nil {
		return err
	}
	text = append(plainjson.Escape(text), '\n')
	if m.JSON == "-" {
		_, err = stdout.Write(text)
		return err
	}
	return os.WriteFile(m.JSON, text, 0o644)
}

// printMutants prints the table of a run, what is not killed last.
func printMutants(w io.Writer, r *mutants.Report) {
	for _, b := range r.Baseline {
		fmt.Fprintf(w, "%s: %d cases, %v\n", b.Build, b.Cases, b.Duration.Round(time.Millisecond))
		for _, complaint := range b.Complaints {
			fmt.Fprintln(w, "not right:", complaint)
		}
		for _, replay := range b.Replays {
			fmt.Fprintf(w, "repeat: %s  # fails %s\n", replay, b.Build)
		}
	}
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	for _, verdict := range []mutants.Verdict{mutants.Killed, mutants.NotCounted, mutants.Survived} {
		for i := range r.Results {
			if one := &r.Results[i]; one.Verdict == verdict {
				fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\n", one.Verdict, one.Side, one.ID, strings.Join(one.Breaks, " "), strings.Join(one.KilledBy, " "))
			}
		}
	}
	_ = table.Flush() // an output that takes nothing is seen at the end
	for i := range r.Results {
		if one := &r.Results[i]; one.Verdict != mutants.Killed {
			fmt.Fprintf(w, "%s: %s: %s\n    %s\n", one.Verdict, one.ID, one.What, one.Why)
			fmt.Fprintf(w, "repeat: fitz-conformance mutants --only %s --seed %d  # %s\n", one.ID, r.Seed, one.Verdict)
		}
	}
	fmt.Fprintf(w, "%d faults of %d: %d killed, %d survived, %d not counted; seed %d, %v\n", len(r.Results), r.All,
		r.Count(mutants.Killed), r.Count(mutants.Survived), r.Count(mutants.NotCounted), r.Seed, r.Duration.Round(time.Millisecond))
}
