package main

import (
	"fmt"
	"unicode/utf8"

	"github.com/fitzwire/fitz/generated/go/bounds"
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

// result returns the output. If that is too long, it returns its beginning and a last line that
// says so.
func (b *resultBuffer) result() (result []byte, cut bool) {
	if b.total == int64(len(b.kept)) {
		return b.kept, false
	}
	mark := fmt.Sprintf("\n[fitz: cut from %d bytes to fit %s]\n", b.total, b.limitName())
	return append(startOf(b.kept, len(b.kept)-len(mark)), mark...), true
}

// startOf returns at most end bytes of longer data. Text stays valid UTF-8.
func startOf(data []byte, end int) []byte {
	for least := end - utf8.UTFMax; end > least && !utf8.RuneStart(data[end]); {
		end--
	}
	return data[:end:end]
}

func (b *resultBuffer) limitName() string {
	if b.limit == bounds.QueueResultBytesMax {
		return "queue_result_bytes_max"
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
	return fmt.Sprintf("%s... (%d bytes; %s prints all)", format(startOf(value, shownBytes)), len(value), flag)
}
