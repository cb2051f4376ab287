package queue

import (
	"fmt"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/tools/internal/cli/payload"
)

// resultBuffer counts a command's output, and keeps its beginning up to a limit.
type resultBuffer struct {
	limit int
	kept  []byte
	total int64
}

// Write implements io.Writer.
func (b *resultBuffer) Write(data []byte) (int, error) {
	b.total += int64(len(data))
	b.kept = append(b.kept, data[:min(len(data), b.limit-len(b.kept))]...)
	return len(data), nil
}

// storeIn makes the output the result of a message. It fails with config.invalid if the output is too long.
func (b *resultBuffer) storeIn(m *fitz.QueueMessage) error {
	if b.total > int64(b.limit) {
		return &fitz.Error{Code: fitz.CodeConfigInvalid, Text: fmt.Sprintf(
			"the command succeeded, but its output of %d bytes exceeds the %d of a result (%s)", b.total, b.limit, b.limitName())}
	}
	return m.SetResult(b.kept)
}

func (b *resultBuffer) limitName() string {
	if b.limit == bounds.QueueValueBytesMax {
		return "queue_value_bytes_max"
	}
	return "--result-max"
}

// shortValue formats a step's value or a result for a line of text. Of a large one it has only the start, and names the
// flag that prints the rest.
func shortValue(value []byte, format func([]byte) string, flag string) string {
	if len(value) <= bounds.QueueResultBytesMax {
		return format(value)
	}
	const shownBytes = 200
	return fmt.Sprintf("%s... (%d bytes; %s prints all)", format(payload.StartOf(value, shownBytes)), len(value), flag)
}
