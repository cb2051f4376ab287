package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/fitzwire/fitz/conformance/engine"
)

// differences are the reasons with which a case fails if only an expectation differs. Every scenario expects that the
// broker holds nothing at its end.
var differences = []string{engine.ReasonExpectation, engine.ReasonMissing, engine.ReasonBrokerLeft}

// checkScenarios runs the release's client scenarios in the folder work.
func (c *command) checkScenarios(ctx context.Context, broker engine.BrokerSource, work string) ([]string, error) {
	built, err := buildSuite(ctx, c.release, c.out)
	if err != nil {
		return nil, err
	}
	s := suite{built: built, root: work, broker: broker, environment: c.breaks.Environment(), log: c.out}
	if err := s.prepare(); err != nil {
		return nil, err
	}
	cases, err := s.run(ctx, c.matches)
	if err != nil {
		return nil, err
	}
	cases = c.withoutUnsupported(cases)
	if len(cases) == 0 {
		return nil, fmt.Errorf("no client scenario matches %q", c.scenario)
	}
	findings, excused := c.scenarioFindings(cases)
	fmt.Fprintf(c.out, "behaviour: %d client scenarios, %d differ with an upgrade step, %d findings; reports in %s\n",
		len(cases), excused, len(findings), work)
	return findings, nil
}

// withoutUnsupported names and drops the cases that need a feature which the release's Go driver lacks. Today's broker
// has no part in that verdict.
func (c *command) withoutUnsupported(cases []engine.Case) (ran []engine.Case) {
	for _, one := range cases {
		if one.Verdict == engine.Unsupported && one.Reason == engine.ReasonFeature {
			fmt.Fprintf(c.out, "behaviour: %s did not run: %s\n", one.ID, one.Message)
			continue
		}
		ran = append(ran, one)
	}
	return ran
}

// scenarioFindings describes each failed case, except for a listed one in which only an expectation differs.
func (c *command) scenarioFindings(cases []engine.Case) (findings []string, excused int) {
	for _, one := range cases {
		switch {
		case one.Verdict == engine.Pass:
		case one.Verdict == engine.Fail && slices.Contains(differences, one.Reason) && c.breaks.Excuse("scenarios", one.ID):
			excused++
		default:
			findings = append(findings, one.Describe())
		}
	}
	return append(findings, c.unusedBreaks("scenarios")...), excused
}
