// Package cursor reads and writes the string in which a program stores its place in the streams of a selector.
package cursor

import (
	"fmt"
	"strconv"
	"strings"
)

// Cursor is a reader's place. The zero value is no position.
type Cursor struct {
	// DataID identifies the broker's data, or is 0 if that is not known.
	DataID uint64
	// Position is the first offset that the reader has not examined.
	Position uint64
}

// Parse reads a cursor of the selector. It also accepts a position alone, and the empty string.
func Parse(text, selector string) (Cursor, error) {
	if text == "" {
		return Cursor{}, nil
	}
	if position, err := strconv.ParseUint(text, 10, 64); err == nil {
		return Cursor{Position: position}, nil
	}
	head, owner, found := strings.Cut(text, "@")
	identity, at, _ := strings.Cut(head, "-")
	dataID, badIdentity := strconv.ParseUint(identity, 10, 64)
	position, badPosition := strconv.ParseUint(at, 10, 64)
	switch {
	case !found || badIdentity != nil || badPosition != nil || dataID == 0:
		return Cursor{}, fmt.Errorf("%q is not the cursor of a record or a reader", text)
	case owner != selector:
		return Cursor{}, fmt.Errorf("the cursor belongs to the selector %q, not to %q", owner, selector)
	}
	return Cursor{DataID: dataID, Position: position}, nil
}

// Text returns the string that Parse reads for the same selector.
func (c Cursor) Text(selector string) string {
	switch {
	case c.DataID == 0 && c.Position == 0:
		return ""
	case c.DataID == 0:
		return strconv.FormatUint(c.Position, 10)
	}
	return fmt.Sprintf("%d-%d@%s", c.DataID, c.Position, selector)
}
