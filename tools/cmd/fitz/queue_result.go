package main

import (
	"fmt"
	"unicode/utf8"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

// resultBuffer counts a command's output, and keeps as much of its beginning as a result holds.
type resultBuffer struct {
	kept  []byte
	total int64
}

// Write implements io.Writer.
func (b *resultBuffer) Write(data []byte) (int, error) {
	b.total += int64(len(data))
	b.kept = append(b.kept, data[:min(len(data), bounds.QueueResultBytesMax-len(b.kept))]...)
	return len(data), nil
}

// result returns the output. If that is too long, it returns its beginning and a last line that
// says so.
func (b *resultBuffer) result() (result []byte, cut bool) {
	if b.total == int64(len(b.kept)) {
		return b.kept, false
	}
	mark := fmt.Sprintf("\n[fitz: cut from %d bytes to fit queue_result_bytes_max]\n", b.total)
	end := len(b.kept) - len(mark)
	for least := end - utf8.UTFMax; end > least && !utf8.RuneStart(b.kept[end]); { // text stays valid UTF-8
		end--
	}
	return append(b.kept[:end:end], mark...), true
}
