package main

import (
	"fmt"
	"io"
	"math"

	"github.com/fitzwire/fitz/internal/dev/budget"
)

// checkMinutes returns a line if the listed minutes of CI's parts add up to more than the budget's total.
func checkMinutes(out io.Writer, b *budget.Budget) (faults []string) {
	sum := 0.0
	for _, p := range b.Parts {
		sum += p.Minutes
	}
	sum = math.Round(sum*100) / 100 // tenths have no exact sum
	fmt.Fprintf(out, "note: the parts list %g of %g minutes\n", sum, b.Minutes)
	if sum > b.Minutes {
		faults = append(faults, fmt.Sprintf("the parts of CI list %g minutes, and the total is %g: a new part must replace or shorten another",
			sum, b.Minutes))
	}
	return faults
}
