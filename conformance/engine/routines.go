package engine

import (
	"context"

	"github.com/fitzwire/fitz/conformance/scenario"
)

// doRoutine stores steps under a name, for `run`.
func (x *exec) doRoutine(_ context.Context, s *scenario.Step) error {
	name, err := x.word(s.Name)
	if err != nil {
		return err
	}
	if !register(x, x.routines, name, s.Steps) {
		return mistaken("the routine %q exists already", name)
	}
	return nil
}

// insideRoutine marks the context of the steps of the routine with this name.
type insideRoutine string

// doRun does the steps of a routine. It rejects recursion, which nothing could end.
func (x *exec) doRun(ctx context.Context, s *scenario.Step) error {
	name, err := x.word(s.Name)
	if err != nil {
		return err
	}
	x.mu.Lock()
	steps, ok := x.routines[name]
	x.mu.Unlock()
	switch {
	case !ok:
		return mistaken("there is no routine %q", name)
	case ctx.Value(insideRoutine(name)) != nil:
		return mistaken("the routine %q runs itself", name)
	}
	return x.steps(context.WithValue(ctx, insideRoutine(name), true), steps)
}
