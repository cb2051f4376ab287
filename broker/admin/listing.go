package admin

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/internal/plainjson"
)

// listFunc yields the items that a query selects. It returns the mistake of the parameters, if they
// have one, before it yields.
type listFunc[T any] func(ctx context.Context, q *parameters, yield func(T) bool) error

// selected lists the items of a family that the selector in a parameter selects.
func selected[T any](parameter string, g *pattern.Grammar, list Lister[T]) listFunc[T] {
	return func(ctx context.Context, q *parameters, yield func(T) bool) error {
		family, selector := q.positive("family"), q.Selector(parameter, g)
		if q.wrong != nil {
			return q.wrong
		}
		return list(ctx, family, selector, yield)
	}
}

// inventory serves a listing of what sessions hold, which is not in the store.
func inventory[T any](key, parameter string, g *pattern.Grammar, list Lister[T]) http.Handler {
	return pager[T]{key: key, inMemory: true, most: math.MaxUint64, list: selected(parameter, g, list)}
}

// byRoute serves a listing that is ordered by route, in pages if the request has a limit.
func byRoute[T any](key string, g *pattern.Grammar, list Lister[T], routeOf func(T) string) http.Handler {
	all := selected("selector", g, list)
	resume := func(ctx context.Context, q *parameters, yield func(T) bool) error {
		if !q.Has("after") {
			return all(ctx, q, yield)
		}
		after, passed := q.Route("after", g), false
		return all(ctx, q, func(item T) bool {
			if !passed {
				r, _ := g.ParseRoute(routeOf(item)) // a domain lists only valid routes
				passed = r.Path() > after.Path()
			}
			return !passed || yield(item)
		})
	}
	return pager[T]{key: key, most: math.MaxUint64, cursor: routeOf, list: resume}
}

// paged serves a listing in pages of at most admin_page_items_max items.
func paged[T any](key string, list listFunc[T], cursor func(T) string) http.Handler {
	return pager[T]{key: key, most: bounds.AdminPageItemsMax, cursor: cursor, list: list}
}

// pager serves one page of a listing.
type pager[T any] struct {
	key      string         // of the items in the answer
	inMemory bool           // the items are not in the store
	most     uint64         // items, whatever the limit of the request
	cursor   func(T) string // what continues the listing after an item; nil if nothing does
	list     listFunc[T]
}

// ServeHTTP streams the items: memory is bounded by one of them, and a client that reads slowly holds no lock.
func (p pager[T]) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	q := queryOf(r)
	stream := &listing{key: p.key, w: w, out: bufio.NewWriter(steady(w, r)), limit: p.most, resumable: p.cursor != nil}
	if q.Has("limit") {
		stream.limit = min(p.most, uint64(q.positive("limit")))
	}
	err := p.list(r.Context(), q, func(item T) bool {
		added := stream.add(item)
		if added && p.cursor != nil {
			stream.last = p.cursor(item)
		}
		return added
	})
	switch _, rejected := errors.AsType[*rejection](err); {
	case err == nil && stream.failed == nil:
		stream.end()
	case stream.begun:
		panic(http.ErrAbortHandler) // the way of net/http to show the client that the body is not complete
	case p.inMemory && !rejected:
		refuse(w, http.StatusServiceUnavailable, "inventory.unavailable", "", "inventory unavailable")
	default:
		refuseError(w, err)
	}
}

// listing writes {key:[...],"truncated":...} while the items come.
type listing struct {
	key       string
	w         http.ResponseWriter
	out       *bufio.Writer
	begun     bool
	written   uint64
	limit     uint64
	truncated bool
	resumable bool
	failed    error  // of an item, which may be written in part
	last      string // the cursor of the last item; that of an empty key is empty
}

func (l *listing) begin() {
	if l.begun {
		return
	}
	l.begun = true
	l.w.Header().Set("Content-Type", "application/json")
	_, _ = fmt.Fprintf(l.out, "{%q:[", l.key) // errors stay in the buffer and show in add
}

func (l *listing) add(value any) bool {
	l.begin()
	if l.written == l.limit {
		l.truncated = true
		return false
	}
	if l.written > 0 {
		_ = l.out.WriteByte(',')
	}
	l.written++
	l.failed = writeItem(l.out, value)
	return l.failed == nil
}

// streamed is an item that writes itself, because it is too large to encode in memory.
type streamed interface{ streamJSON(io.Writer) error }

func writeItem(w io.Writer, value any) error {
	if item, is := value.(streamed); is {
		return item.streamJSON(w)
	}
	item, err := json.Marshal(value)
	if err == nil {
		_, err = w.Write(plainjson.Escape(item))
	}
	return err
}

func (l *listing) end() {
	l.begin()
	_, _ = fmt.Fprintf(l.out, "],\"truncated\":%t", l.truncated)
	if l.truncated && l.resumable {
		next, _ := json.Marshal(l.last) // a string always can be
		_, _ = fmt.Fprintf(l.out, ",\"next\":%s", plainjson.Escape(next))
	}
	_, _ = l.out.WriteString("}\n")
	_ = l.out.Flush()
}
