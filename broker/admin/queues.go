package admin

import (
	"context"
	"errors"
	"math"
	"net/http"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/admindispatch"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// queuePages connects the queue's paths to their handler. spec/admin.yaml declares their parameters.
func (o Options) queuePages() map[string]http.Handler {
	var h admindispatch.QueueHandler = struct{ admindispatch.QueueHandler }{o.Queue} // Paths has no handler
	return map[string]http.Handler{
		settings.AdminPathQueues: pager[adminapi.Queue]{
			key: "queues", most: math.MaxUint64, list: lists(h.Queues), cursor: func(x adminapi.Queue) string { return x.Route },
		},
		settings.AdminPathDeadLetters:        pager[any]{key: "messages", most: math.MaxUint64, list: lists(withLargeBodies(h))},
		settings.AdminPathQueueMessages:      paged("messages", lists(h.QueueMessages), func(m adminapi.QueueMessage) string { return m.ID }),
		settings.AdminPathQueueFinished:      paged("jobs", lists(h.QueueFinished), func(x adminapi.QueueJob) string { return x.ID }),
		settings.AdminPathQueueGroups:        paged("groups", lists(h.QueueGroups), nil),
		settings.AdminPathQueueStoppedGroups: paged("groups", lists(h.QueueStoppedGroups), nil),
		settings.AdminPathQueueLargestGroups: paged("groups", lists(h.QueueLargestGroups), nil),

		settings.AdminPathQueueDemand:   reads(h.QueueDemand),
		settings.AdminPathQueueJob:      reads(h.QueueJob),
		settings.AdminPathQueueFailures: reads(h.QueueFailures),
		settings.AdminPathQueueFlow:     reads(h.QueueFlow),
		settings.AdminPathDeadSearch:    reads(h.DeadSearch),
		settings.AdminPathQueueSearch:   reads(h.QueueSearch),

		settings.AdminPathQueueConfigure:  changes(o, h.QueueConfigure),
		settings.AdminPathQueuePause:      changes(o, h.QueuePause),
		settings.AdminPathQueueResume:     changes(o, h.QueueResume),
		settings.AdminPathQueueCancel:     changes(o, h.QueueCancel),
		settings.AdminPathQueuePurge:      changes(o, h.QueuePurge),
		settings.AdminPathQueueRunNow:     changes(o, h.QueueRunNow),
		settings.AdminPathQueueFreeSlots:  changes(o, h.QueueFreeSlots),
		settings.AdminPathQueueSend:       changes(o, h.QueueSend),
		settings.AdminPathQueueSignal:     changes(o, h.QueueSignal),
		settings.AdminPathQueueFlowRetry:  changes(o, h.QueueFlowRetry),
		settings.AdminPathQueueFlowCancel: changes(o, h.QueueFlowCancel),
		settings.AdminPathQueueRerun:      changes(o, h.QueueRerun),
		settings.AdminPathDeadAdd:         changes(o, h.DeadAdd),
		settings.AdminPathDeadRetry:       changes(o, h.DeadRetry),
		settings.AdminPathDeadDrop:        changes(o, h.DeadDrop),
	}
}

// generated is a pointer to the generated struct of a path's parameters.
type generated[T any] interface {
	*T
	Parse(admindispatch.Query)
}

// call parses the parameters, and calls a handler's method if they are valid.
func call[T, R any, P generated[T]](ctx context.Context, q *parameters, method func(context.Context, P) (R, error)) (result R, err error) {
	p := P(new(T))
	p.Parse(q)
	if q.wrong != nil {
		return result, q.wrong
	}
	result, err = method(ctx, p)
	if r, rejected := errors.AsType[*admindispatch.Rejection](err); rejected {
		err = &rejection{r.Status, r.Code, r.Err}
	}
	return result, err
}

// reads serves a method that answers with one value.
func reads[T, R any, P generated[T]](method func(context.Context, P) (R, error)) slowEndpoint {
	return func(r *http.Request) (any, error) { return call(r.Context(), queryOf(r), method) }
}

// changes serves a method that changes something, and logs it.
func changes[T any, P generated[T]](o Options, method func(context.Context, P) (adminapi.Changed, error)) slowEndpoint {
	return o.change(func(ctx context.Context, _ uint32, q *parameters) (adminapi.Changed, error) {
		return call(ctx, q, method)
	})
}

// lists serves a method that yields items.
func lists[T, Item any, P generated[T]](method func(context.Context, P, func(Item) bool) error) listFunc[Item] {
	return func(ctx context.Context, q *parameters, yield func(Item) bool) error {
		_, err := call(ctx, q, func(ctx context.Context, p P) (any, error) { return nil, method(ctx, p, yield) })
		return err
	}
}
