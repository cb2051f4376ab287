package admin

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"io"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/internal/plainjson"
)

// DeadLetterLister is a Lister of dead letters. For one whose large body is wanted and readable,
// yield also gets what writes the body.
type DeadLetterLister func(
	ctx context.Context, family uint32, selector pattern.Selector, wanted func(id uint64) bool,
	yield func(letter adminapi.DeadLetter, body func(io.Writer) error) bool,
) error

// deadLetters serves the listing of dead letters. It includes large bodies unless the request
// declines them, because a client that does not know the member large_body would take an empty body
// for the real one (T-26).
func deadLetters(list DeadLetterLister) http.Handler {
	letters := func(ctx context.Context, q *parameters, yield func(any) bool) error {
		family, selector, wanted := q.positive("family"), q.selector("selector", &route.Queue), q.largeBodies()
		if q.wrong != nil {
			return q.wrong
		}
		return list(ctx, family, selector, wanted, func(letter adminapi.DeadLetter, body func(io.Writer) error) bool {
			if body == nil {
				return yield(letter)
			}
			return yield(largeLetter{letter, body})
		})
	}
	return pager[any]{key: "messages", most: math.MaxUint64, list: letters}
}

// largeBodies returns the test for the messages whose large bodies the request wants.
func (q *parameters) largeBodies() func(id uint64) bool {
	const name = "large_bodies"
	if text := cmp.Or(q.Get(name), "all"); text == "all" || text == "none" {
		return func(uint64) bool { return text == "all" }
	}
	var ids []uint64
	for text := range strings.SplitSeq(q.Get(name), ",") {
		id, err := strconv.ParseUint(text, 10, 64)
		q.require(err == nil, name, "comma-separated numbers, all or none")
		ids = append(ids, id)
	}
	return func(id uint64) bool { return slices.Contains(ids, id) }
}

// largeLetter is a dead letter whose body is too large to hold in memory.
type largeLetter struct {
	letter adminapi.DeadLetter // with an empty body
	body   func(io.Writer) error
}

// streamJSON writes the letter with its body in place of the empty one.
func (l largeLetter) streamJSON(w io.Writer) error {
	const member = `"body":"`         // the strings in front of it have their quotes escaped
	text, _ := json.Marshal(l.letter) // of a type that always can be
	before, after, _ := bytes.Cut(plainjson.Escape(text), []byte(member))
	if _, err := io.WriteString(w, string(before)+member); err != nil {
		return err
	}
	encoder := base64.NewEncoder(base64.StdEncoding, w)
	if err := cmp.Or(l.body(encoder), encoder.Close()); err != nil {
		return err
	}
	_, err := w.Write(after)
	return err
}
