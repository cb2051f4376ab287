package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/input"
)

const (
	// longLine is the size of the buffer for lines. Nothing is read ahead of a longer line.
	longLine = 8 * bounds.RecordValueMax
	// lineMax limits a line: the largest body with every byte escaped as in JSON, and its key.
	lineMax = 6*bodyMax + longLine
	// linesAhead is how many lines are read while those before them are being stored.
	linesAhead = bounds.StreamBatchEventsMax
)

// linesHelp is the part of a help text that describes --lines.
const linesHelp = `With --lines, each line is one body, without its LF or CRLF. An empty line is an empty body. Each line is sent as
soon as it arrives. While the broker is unreachable or busy, the command retries until it is interrupted. If it
fails, it reports how many lines were stored.`

// input opens a file, for - standard input.
func (a *app) input(name string) (io.ReadCloser, error) {
	if name == "-" {
		return io.NopCloser(a.stdin), nil
	}
	file, err := os.Open(name)
	if err != nil {
		return nil, usage("%w", err)
	}
	return file, nil
}

// A lineKind says what ends a line.
type lineKind int

const (
	bodyLines     lineKind = iota // LF or CRLF
	documentLines                 // also CR, in an input without LF
)

// scanLines calls take for each line, with whether the next one has already arrived. A line that a failure of the input
// has cut short is not passed on.
func scanLines(source io.Reader, kind lineKind, take func(number int, text string, more bool) error) error {
	decoded, err := input.NewReader(source)
	if err == io.EOF {
		return nil
	}
	if err != nil {
		return err
	}
	lines := bufio.NewReaderSize(decoded, longLine)
	for number := 1; ; number++ {
		line, end := readLine(lines)
		switch {
		case end == bufio.ErrBufferFull:
			return usage("line %d: longer than %d bytes", number, lineMax)
		case end == io.EOF && len(line) == 0:
			return nil
		case end == input.ErrBrokenUTF16:
			return notText(number, end)
		case bytes.IndexByte(line, 0) >= 0:
			return notText(number, input.ErrNUL)
		case end != nil && end != io.EOF:
			return end
		}
		text, whole := strings.CutSuffix(string(line), "\n")
		if whole {
			text = strings.TrimSuffix(text, "\r")
		}
		buffered, _ := lines.Peek(lines.Buffered()) // this reads nothing, so it cannot fail
		more := bytes.IndexByte(buffered, '\n') >= 0
		texts := kind.split(text, number == 1, whole)
		for i, text := range texts {
			if err := take(number+i, text, more || i+1 < len(texts)); err != nil {
				return usage("line %d: %w", number+i, err)
			}
		}
		if !whole {
			return nil // a terminal would be read again
		}
	}
}

func notText(line int, cause error) error {
	return usage("line %d: %w; for binary data use base64", line, cause)
}

// readLine is ReadSlice for lines of up to lineMax bytes.
func readLine(lines *bufio.Reader) ([]byte, error) {
	line, end := lines.ReadSlice('\n')
	if end == bufio.ErrBufferFull {
		line = bytes.Clone(line)
	}
	for end == bufio.ErrBufferFull && len(line) < lineMax {
		var more []byte
		more, end = lines.ReadSlice('\n')
		line = append(line, more...)
	}
	return line, end
}

// split returns the lines in text, which is the first of its input or not, and has ended with LF or not.
func (k lineKind) split(text string, first, whole bool) []string {
	if k == documentLines && first && !whole {
		return strings.Split(text, "\r")
	}
	return []string{text}
}

// readLines parses lines and hands take those that have come, without waiting for more. It ends behind the last good line, or at once
// with ctx: the goroutine that reads then ends with its read, which nothing can interrupt.
func readLines[T any](ctx context.Context, source io.Reader, kind lineKind, parse func(number int, text string) (T, error), take func([]T) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	items := make(chan parsedLine[T], linesAhead)
	caughtUp := make(chan struct{})
	var end error
	go func() {
		defer close(items)
		end = scanLines(source, kind, func(number int, text string, more bool) error {
			item, err := parse(number, text)
			if err != nil {
				return err
			}
			long := len(text) > longLine // a thousand of these would not fit in memory
			select {
			case items <- parsedLine[T]{item, more && !long}:
			case <-ctx.Done():
			}
			if long {
				select {
				case caughtUp <- struct{}{}:
				case <-ctx.Done():
				}
			}
			return ctx.Err()
		})
	}()
	for ctx.Err() == nil {
		idle := caughtUp
		if len(items) > 0 {
			idle = nil
		}
		select {
		case <-ctx.Done():
		case <-idle:
		case first, open := <-items:
			if !open {
				return cmp.Or(ctx.Err(), end)
			}
			if err := take(batchFrom(first, items)); err != nil {
				return err
			}
		}
	}
	return ctx.Err()
}

type parsedLine[T any] struct {
	item T
	more bool // the next line follows without waiting for the input
}

// batchFrom returns first and the lines that have arrived after it, including those that are still being parsed.
func batchFrom[T any](first parsedLine[T], lines <-chan parsedLine[T]) []T {
	batch, more := []T{first.item}, first.more
	for len(batch) < linesAhead && (more || len(lines) > 0) {
		next, open := <-lines
		if !open {
			break
		}
		batch, more = append(batch, next.item), next.more
	}
	return batch
}

// A lineStore stores bodies from the first on, and returns how many; with none and no error it asks to be called again. Unsure means
// that the calls since the last one without an error may have stored some of them.
type lineStore func(ctx context.Context, bodies [][]byte, unsure bool) (int, error)

// bodies are the arguments of a command that stores one body, or one for each line.
type bodies struct {
	Body     bytesArg   `arg:"" optional:"" help:"The body, or - for standard input. Required unless --lines or --attach is given."`
	Lines    bool       `help:"Each line of standard input is a body."`
	Attach   attachFlag `embed:""`
	Encoding encoding   `embed:""`
}

// store runs the lineStore that begin returns: for the lines, or once for the body, which is then never sent again.
func (b *bodies) store(a *app, route string, begin func(*fitz.Client, *fitz.Attachment) lineStore) error {
	if b.Lines {
		if err := b.checkLines(); err != nil {
			return err
		}
		return a.read(func(ctx context.Context, client *fitz.Client) error {
			return a.storeLines(ctx, b.Encoding, begin(client, nil))
		})
	}
	if !b.Body.given && b.Attach.File == nil { // an empty one would take the place of what waits in a pipe
		return usage("give a body, - for standard input, or --lines for each line of it")
	}
	source, err := b.Attach.open(a, b.Body)
	if err != nil {
		return err
	}
	defer source.close()
	body, err := a.body("body", b.Body, b.Encoding, bodyMax)
	if err != nil {
		return err
	}
	return a.change(func(ctx context.Context, client *fitz.Client) error {
		attachment, err := source.store(ctx, client, route)
		if err == nil {
			_, err = begin(client, attachment)(ctx, [][]byte{body}, false)
		}
		return err
	})
}

// checkLines reports the arguments that --lines excludes.
func (b *bodies) checkLines() error {
	if b.Attach.File != nil {
		return usage("--lines and --attach cannot be used together")
	}
	if b.Body.value != "" && b.Body.value != "-" {
		return usage("--lines reads standard input, and takes no body")
	}
	return nil
}

// storeTogether is store with one call of the lineStore for all lines, after the input has ended.
func (b *bodies) storeTogether(a *app, route string, most int, begin func(*fitz.Client, *fitz.Attachment) lineStore) error {
	if !b.Lines {
		return b.store(a, route, begin)
	}
	if err := b.checkLines(); err != nil {
		return err
	}
	var all [][]byte
	err := scanLines(a.stdin, bodyLines, func(number int, text string, _ bool) error {
		if number > most {
			return fmt.Errorf("at most %d lines can be stored together, so none is stored", most)
		}
		body, err := b.Encoding.decode("body", text, bodyMax)
		all = append(all, body)
		return err
	})
	if err != nil {
		return err
	}
	return a.change(func(ctx context.Context, client *fitz.Client) error {
		_, err := begin(client, nil)(ctx, all, false)
		if err == nil && len(all) == 1 {
			a.noteCarriageReturns(b.Encoding, all[0])
		}
		return err
	})
}

// noteCarriageReturns warns if the only line of an input looks like several.
func (a *app) noteCarriageReturns(e encoding, line []byte) {
	if !e.used() && utf8.Valid(line) && bytes.Contains(bytes.TrimRight(line, "\r"), []byte("\r")) {
		a.note("the input was stored as one body: a carriage return alone does not end a line")
	}
}

// storeLines stores each line of standard input as a body, in their order.
func (a *app) storeLines(ctx context.Context, e encoding, store lineStore) error {
	s := &storing{app: a, store: store}
	parse := func(_ int, text string) ([]byte, error) { return e.decode("body", text, bodyMax) }
	var last []byte
	err := readLines(ctx, a.stdin, bodyLines, parse, func(bodies [][]byte) error {
		last = bodies[len(bodies)-1]
		return s.all(ctx, bodies)
	})
	if err == nil {
		if s.stored == 1 {
			a.noteCarriageReturns(e, last)
		}
		return nil
	}
	progress := counted(s.stored, "line") + " stored"
	if s.unsure {
		progress += ", and perhaps more"
	}
	if ctx.Err() != nil {
		a.note("interrupted (%s)", progress)
	}
	if err = fmt.Errorf("%w (%s)", mustBeRead(err), progress); s.unsure {
		return &failure{code: exitLost, err: err}
	}
	return err
}

// storing is one run of storeLines.
type storing struct {
	*app
	store  lineStore
	stored uint64
	unsure bool
}

// all stores bodies, and tries again for as long as a failure passes.
func (s *storing) all(ctx context.Context, bodies [][]byte) error {
	backoff, delay := fitz.DefaultRetryBackoff, time.Duration(0)
	for len(bodies) > 0 {
		n, err := s.store(ctx, bodies, s.unsure)
		bodies, s.stored = bodies[n:], s.stored+uint64(n)
		if err == nil {
			s.unsure, delay = false, 0
			continue
		}
		if fitz.OutcomeOf(err) == fitz.OutcomeUnknown || ctx.Err() != nil {
			s.unsure = true
		}
		if !passes(err) {
			return err
		}
		if delay == 0 {
			s.note("line %d: trying again: %v", s.stored+1, err)
		}
		delay = min(max(time.Duration(float64(delay)*backoff.Factor), backoff.First), backoff.Cap)
		select {
		case <-time.After(delay):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// passes reports whether the same request may succeed later.
func passes(err error) bool {
	switch fitz.CodeOf(err) {
	case fitz.CodeConnLost, fitz.CodeConnGoaway, fitz.CodeRequestTimeout, fitz.CodeAttachmentNotFound,
		fitz.CodeQueueBackendError, fitz.CodeStreamBackendError, fitz.CodeStreamSessionAlreadyActive:
		return true
	}
	return fitz.RetryOf(err) == fitz.RetryBackoff
}
