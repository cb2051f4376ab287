package runner

import (
	"errors"
	"fmt"

	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

// recordBytes is what one record holds of a route and a body, leaving room for a key and the other options.
const recordBytes = 65_000

// errOversize stops a connector until its definition changes.
var errOversize = errors.New("oversize is stop")

// sizeOf returns the bytes that count for message_bytes.
func (c *connector) sizeOf(m kind.Message) int {
	if c.def.Envelope {
		return m.Size()
	}
	return len(m.Body)
}

// checkSize checks a message that has size bytes outside the queue and queued bytes in it. The error is errOversize, or
// else the reason of a dead letter.
func (c *connector) checkSize(size, queued int) error {
	inline := recordBytes - len(c.def.Queue)
	switch {
	case c.def.StopOnOversize && size > c.def.MessageBytes:
		return fmt.Errorf("a message of %d bytes exceeds message_bytes (%d), and %w", size, c.def.MessageBytes, errOversize)
	case c.def.StopOnOversize && queued > inline:
		return fmt.Errorf("a message of %d bytes exceeds one record (%d), and %w", queued, inline, errOversize)
	case size > c.def.MessageBytes:
		return fmt.Errorf("too large: %d bytes exceed message_bytes (%d)", size, c.def.MessageBytes)
	}
	return nil
}
