package fitz

import "context"

// WithInstrumentation adds the hooks of a library, such as fitzotel. They replace neither those of WithHooks nor other
// instrumentation, and their Event does not turn off the default log. They run around the hooks of WithHooks, so those
// get the contexts that they return, and can change the headers that they add.
func WithInstrumentation(hooks Hooks) Option {
	return func(o *options) { o.instrumentation = o.instrumentation.around(hooks) }
}

// around returns hooks that call h and then inner. A hook that neither has stays nil.
func (h Hooks) around(inner Hooks) Hooks {
	both := Hooks{
		Begin: nest(h.Begin, inner.Begin), Process: nest(h.Process, inner.Process), Step: nest(h.Step, inner.Step),
		Event: h.Event, Inject: h.Inject, Extract: h.Extract,
	}
	if h.Event == nil {
		both.Event = inner.Event
	} else if inner.Event != nil {
		both.Event = func(e Event) {
			h.Event(e)
			inner.Event(e)
		}
	}
	if h.Inject == nil {
		both.Inject = inner.Inject
	} else if inner.Inject != nil {
		both.Inject = func(ctx context.Context, headers map[string]string) {
			h.Inject(ctx, headers)
			inner.Inject(ctx, headers)
		}
	}
	if h.Extract == nil {
		both.Extract = inner.Extract
	} else if inner.Extract != nil {
		both.Extract = func(ctx context.Context, headers map[string]string) context.Context {
			return inner.Extract(h.Extract(ctx, headers), headers)
		}
	}
	return both
}

// scopeHook is the type of Hooks.Begin, Hooks.Process and Hooks.Step.
type scopeHook[T any] = func(context.Context, T) (context.Context, func(error))

// nest returns a hook that begins outer first, and ends it last. Either may be nil.
func nest[T any](outer, inner scopeHook[T]) scopeHook[T] {
	if outer == nil {
		return inner
	}
	if inner == nil {
		return outer
	}
	return func(ctx context.Context, info T) (context.Context, func(error)) {
		ctx, endOuter := outer(ctx, info)
		ctx, endInner := inner(ctx, info)
		return ctx, func(err error) {
			if endInner != nil {
				endInner(err)
			}
			if endOuter != nil {
				endOuter(err)
			}
		}
	}
}
