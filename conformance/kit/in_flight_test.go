package kit

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/conformance/oracle"
	"github.com/fitzwire/fitz/conformance/scenario"
)

// The scenario takes the generated methods and subscriptions from the spec. Any other operation needs steps that make
// an SDK send it, or the reason why no SDK does.
func TestEveryOperationIsInFlightAtADrain(t *testing.T) {
	const file = "../scenarios/client/CLIENT-IN-FLIGHT.yaml"
	spec, err := oracle.Load(os.DirFS("../../spec"))
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	sc, mistakes := scenario.Parse(file, text, nil)
	if sc == nil {
		t.Fatal(mistakes)
	}
	listed := operationsInFlight(sc.Steps)
	for _, row := range sc.Vars["never_sent"].([]any) {
		name, _ := row.(map[string]any)["operation"].(string)
		if reason, _ := row.(map[string]any)["reason"].(string); reason == "" {
			t.Errorf("never_sent gives no reason for %s", name)
		}
		if slices.Contains(listed, name) || !slices.Contains(spec.HandWritten(), name) {
			t.Errorf("never_sent lists %s, which has cases or does not exist", name)
		}
		listed = append(listed, name)
	}
	for _, name := range spec.HandWritten() {
		if !slices.Contains(listed, name) {
			t.Errorf("%s is never in flight in %s: add a loop over $in_flight.%s, or a reason under never_sent", name, sc.ID, name)
		}
	}
}

// operationsInFlight returns the operations over whose cases the steps loop.
func operationsInFlight(steps []scenario.Step) (names []string) {
	for _, s := range steps {
		for _, variable := range scenario.Variables(s.Value("in")) {
			if name, ok := strings.CutPrefix(variable, scenario.VarInFlight+"."); ok {
				names = append(names, name)
			}
		}
		names = append(names, operationsInFlight(s.Steps)...)
	}
	return names
}
