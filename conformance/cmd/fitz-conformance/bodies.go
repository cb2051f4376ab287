package main

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/conformance/engine"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/internal/input"
)

// bodiesMax leaves room for a scenario's batches in a driver's input line, which has them in hex.
const bodiesMax = 128 << 10

// paddedLineMax limits a driver's output line, which may hold all items of a scan.
const paddedLineMax = 64 << 20

// padBodies applies --bodies. It narrows a run to the scenarios that can have large bodies, and
// prints each of the others with its reason.
func (r *runCommand) padBodies(c *engine.Config, log io.Writer) error {
	size, err := input.Size(r.Bodies)
	if err == nil && (size <= bounds.RecordValueMax || size > bodiesMax) {
		err = fmt.Errorf("%d bytes are outside %d to %d", size, bounds.RecordValueMax+1, bodiesMax)
	}
	if err != nil {
		return &usageError{fmt.Errorf("--bodies: %w", err)}
	}
	var cases, partly []string
	chosen, leftOut := map[string]bool{}, map[string][]string{}
	for _, cell := range cellsOf(c) {
		sc := cell.Scenario
		if !engine.StoresBodies(sc) {
			continue
		}
		why := engine.WhySmall(sc)
		if why == "" {
			cases = append(cases, cell.Name())
		}
		switch {
		case chosen[sc.ID]:
		case why != "":
			leftOut[why] = append(leftOut[why], sc.ID)
		case engine.HasSmallSteps(sc.Steps):
			partly = append(partly, sc.ID)
		}
		chosen[sc.ID] = true
	}
	for _, why := range slices.Sorted(maps.Keys(leftOut)) {
		ids := leftOut[why]
		fmt.Fprintf(log, "left out: %d of %d scenarios with large bodies, because %s: %s\n", len(ids), len(chosen), why, strings.Join(ids, " "))
	}
	if len(partly) > 0 {
		fmt.Fprintf(log, "left out: steps of %d scenarios with large bodies, because they are marked for small ones: %s\n", len(partly), strings.Join(partly, " "))
	}
	if len(cases) == 0 {
		return &usageError{errors.New("none of the chosen cases can run with --bodies")}
	}
	c.Bodies, c.Select.Cases, c.Vectors = int(size), cases, nil
	return nil
}

// printBodies prints the sum of the cases' large bodies.
func printBodies(run *engine.Run, size int, log io.Writer) {
	var sum engine.BodyCounts
	for i := range run.Cases {
		sum.Padded += run.Cases[i].Bodies.Padded
		sum.Verified += run.Cases[i].Bodies.Verified
	}
	fmt.Fprintf(log, "bodies of %d bytes: %d padded, %d returned and verified\n", size, sum.Padded, sum.Verified)
}
