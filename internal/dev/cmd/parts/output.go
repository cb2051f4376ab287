package main

import (
	"bufio"
	"fmt"
	"io"
	"iter"
	"math"
	"os"
	"strings"
)

// output is a file with what a task prints, which is there as soon as it is printed.
type output struct{ file *os.File }

func newOutput() (output, error) {
	file, err := os.CreateTemp("", "parts-")
	return output{file}, err
}

func (o output) remove() {
	_ = o.file.Close()
	_ = os.Remove(o.file.Name())
}

// copyTo writes everything but the lines of go test about packages that passed or have no tests: they would hide the
// others.
func (o output) copyTo(w io.Writer) {
	for line := range o.lines() {
		if !strings.HasPrefix(line, "ok  \t") && !strings.HasPrefix(line, "?   \t") {
			fmt.Fprintln(w, line)
		}
	}
}

// lines yields the lines of the output, however long they are.
func (o output) lines() iter.Seq[string] {
	return func(yield func(string) bool) {
		lines := bufio.NewScanner(io.NewSectionReader(o.file, 0, math.MaxInt64))
		lines.Buffer(nil, math.MaxInt)
		for lines.Scan() {
			if !yield(lines.Text()) {
				return
			}
		}
	}
}

// Bounds of what is shown of a task that runs: the end of its output that is looked at, and characters of its last
// line.
const (
	tailBytes = 4 << 10
	lastMax   = 100
)

// last returns the last line that is not empty, cut to a length that fits beside the rest.
func (o output) last() string {
	info, err := o.file.Stat()
	if err != nil {
		return ""
	}
	tail := make([]byte, tailBytes)
	n, _ := o.file.ReadAt(tail, max(info.Size()-tailBytes, 0)) // less at the end of the file
	text := strings.TrimSpace(string(tail[:n]))
	line := []rune(text[strings.LastIndexByte(text, '\n')+1:])
	return string(line[:min(len(line), lastMax)])
}
