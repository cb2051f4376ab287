package load

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/fitzwire/fitz/codegen/model"
)

// takenUserNumbers returns the domains, codes and capabilities of a specification that are in the users' ranges.
func takenUserNumbers(spec *model.Spec, users *model.UserRanges) (taken []model.Named) {
	for _, d := range spec.Domains {
		extra := slices.ContainsFunc(d.Extra, func(r *model.ReservedRange) bool {
			return r.From/100 <= users.Domains.To && users.Domains.From <= r.To/100
		})
		if extra || users.Domains.Has(d.Number) {
			taken = append(taken, d.Named)
		}
	}
	for _, e := range spec.Errors {
		if users.Codes.Has(int(e.Code)) {
			taken = append(taken, e.Named)
		}
	}
	for _, c := range spec.Wire.Capabilities {
		if users.Capabilities.Has(c.Bit) {
			taken = append(taken, c.Named)
		}
	}
	return taken
}

func TestNoReleaseTakesUsersNumbers(t *testing.T) {
	const dir = "../../spec"
	current, err := Wire(os.DirFS(dir), "fitz.yaml")
	if err != nil {
		t.Fatal(err)
	}
	users := current.UserRanges
	promised := []int{200, 255, 200_000, 255_999, 48, 63}
	if got := []int{
		users.Domains.From, users.Domains.To, users.Codes.From, users.Codes.To, users.Capabilities.From, users.Capabilities.To,
	}; !slices.Equal(got, promised) {
		t.Fatalf("the users' ranges are %v, and wire.md promises %v", got, promised)
	}

	// The current spec may be a user's. Then only the file of a domain with a user's number may take such numbers.
	for _, part := range takenUserNumbers(current, users) {
		if !slices.ContainsFunc(current.Domains, func(d *model.Domain) bool {
			return d.Pos.File == part.Pos.File && users.Domains.Has(d.Number)
		}) {
			t.Errorf("%s:%d: %s has a number that is reserved for users' own domains", part.Pos.File, part.Pos.Line, part.Name)
		}
	}

	indexes, err := filepath.Glob(dir + "/released/*/fitz.yaml")
	if err != nil || len(indexes) == 0 {
		t.Fatalf("releases: %v, %v", indexes, err)
	}
	for _, index := range indexes {
		release, err := Wire(os.DirFS(filepath.Dir(index)), "fitz.yaml")
		if err != nil {
			t.Fatal(err)
		}
		for _, part := range takenUserNumbers(release, users) {
			t.Errorf("%s: %s has a number that is reserved for users' own domains", index, part.Name)
		}
	}
}
