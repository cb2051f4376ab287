package passes

import (
	"context"

	"github.com/fitzwire/fitz/internal/dev/budget"
)

// Run finds and records passes for the source tree in the working directory, as it was when the run began.
type Run struct {
	Store
	Snapshot
	Budget *budget.Budget
}

// Begin reads the budget, the machine and the tree.
func Begin(ctx context.Context) (*Run, error) {
	b, err := budget.Load(".")
	if err != nil {
		return nil, err
	}
	store, err := Open()
	if err != nil {
		return nil, err
	}
	machine, err := Machine(ctx, b)
	if err != nil {
		return nil, err
	}
	before, err := Take(ctx, ".", machine)
	return &Run{store, before, b}, err
}

// Record saves a pass, unless one of the files that it reads was written since the run began.
func (r *Run) Record(ctx context.Context, name, key string, reads func(file string) bool, p Pass) error {
	if err := r.CheckUnchanged(ctx, reads); err != nil {
		return err
	}
	return r.Save(name, key, p)
}
