package engine

import "github.com/fitzwire/fitz/conformance/scenario"

// RunsAttached reports whether a scenario can run against a broker's addresses alone. The others need its clock, its
// settings or its process.
func RunsAttached(sc *scenario.Scenario) bool {
	return sc.Time != scenario.Virtual && len(sc.Brokers) <= 1 && len(sc.Brokers[scenario.DefaultBroker]) == 0 && !stops(sc.Steps)
}

// TokenSettings returns the part of fitzd's configuration file with which it verifies the suite's default JWTs.
func (e *Engine) TokenSettings() string { return e.configure(nil) }
