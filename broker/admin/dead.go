package admin

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"io"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/admindispatch"
	"github.com/fitzwire/fitz/internal/plainjson"
)

// withLargeBodies lists dead letters with the large bodies that the request chooses. Those are all by default, because
// a client that does not know the member large_body would take an empty body for the real one (T-26).
func withLargeBodies(h admindispatch.QueueHandler) func(context.Context, *admindispatch.DeadLetters, func(any) bool) error {
	return func(ctx context.Context, p *admindispatch.DeadLetters, yield func(any) bool) error {
		return h.DeadLetters(ctx, p, func(letter adminapi.DeadLetter, body func(io.Writer) error) bool {
			if body == nil {
				return yield(letter)
			}
			return yield(largeLetter{letter, body})
		})
	}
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
