package payload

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
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/arg"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
)

const (
	// longLine is the size of the buffer for lines. Nothing is read ahead of a longer line.
	longLine = 8 * bounds.RecordValueMax
	// lineMax limits a line: the largest body with every byte escaped as in JSON, and its key.
	lineMax = 6*BodyMax + longLine
	// linesAhead is how many lines are read while those before them are being stored.
	linesAhead = bounds.StreamBatchEventsMax
)

// LinesHelp is the part of a help text that describes --lines.
const LinesHelp = `With --lines, each line is one body, without its LF or CRLF. An empty line is an empty body. Each line is sent as
soon as it arrives. While the broker is unreachable or busy, the command retries until it is interrupted. If it
fails, it reports how many lines were stored.`

// Open opens a file, or returns standard input if the name is "-".
func Open(a *cli.App, name string) (io.ReadCloser, error) {
	if name == "-" {
		return io.NopCloser(a.Stdin), nil
	}
	file, err := os.Open(name)
	if err != nil {
		return nil, cli.Usage("%w", err)
	}
	return file, nil
}

// LineKind says which characters end a line.
type LineKind int

const (
	BodyLines     LineKind = iota // LF or CRLF
	DocumentLines                 // also CR, in an input without LF
)

// scanLines calls take for each line, with whether the next one has already arrived. A line that a failure of the input
// has cut short is not passed on.
func scanLines(source io.Reader, kind LineKind, take func(number int, text string, more bool) error) error {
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
			return cli.Usage("line %d: longer than %d bytes", number, lineMax)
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
				return cli.Usage("line %d: %w", number+i, err)
			}
		}
		if !whole {
			return nil // a terminal would be read again
		}
	}
}

func notText(line int, cause error) error {
	return cli.Usage("line %d: %w; for binary data use base64", line, cause)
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
func (k LineKind) split(text string, first, whole bool) []string {
	if k == DocumentLines && first && !whole {
		return strings.Split(text, "\r")
	}
	return []string{text}
}

// ReadLines parses the lines of source, and calls take with each batch of lines that has arrived,
// without waiting for more. If a line is malformed, take still gets the lines before it. ReadLines
// returns at once when ctx is cancelled, but its reading goroutine exits only when its read
// returns.
func ReadLines[T any](
	ctx context.Context, source io.Reader, kind LineKind,
	parse func(number int, text string) (T, error), take func([]T) error,
) error {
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

// LineStore stores bodies in their order, and returns how many it has stored. If it returns 0 and
// no error, it is called again. unsure means that the failed calls since the last successful one
// may have stored some of the bodies.
type LineStore func(ctx context.Context, bodies [][]byte, unsure bool) (int, error)

// BodyFlags are the arguments of a command that stores one body, or one for each line.
type BodyFlags struct {
	Body     arg.Bytes  `arg:"" optional:"" help:"The body, or - for standard input. Required unless --lines or --attach is given."`
	Lines    bool       `help:"Each line of standard input is a body."`
	Attach   AttachFlag `embed:""`
	Encoding Encoding   `embed:""`
}

// Store connects, and passes the input to the LineStore that begin returns. With --lines it retries
// after transient errors. A single body is sent only once.
func (b *BodyFlags) Store(a *cli.App, route string, begin func(*fitz.Client, *fitz.Attachment) LineStore) error {
	if b.Lines {
		if err := b.checkLines(); err != nil {
			return err
		}
		return a.RunRead(func(ctx context.Context, client *fitz.Client) error {
			return storeLines(ctx, a, b.Encoding, begin(client, nil))
		})
	}
	if !b.Body.Given && b.Attach.File == nil { // an empty one would take the place of what waits in a pipe
		return cli.Usage("give a body, - for standard input, or --lines for each line of it")
	}
	source, err := b.Attach.Open(a, b.Body)
	if err != nil {
		return err
	}
	defer source.Close()
	body, err := Read(a, "body", b.Body, b.Encoding, BodyMax)
	if err != nil {
		return err
	}
	return a.RunChange(func(ctx context.Context, client *fitz.Client) error {
		attachment, err := source.Store(ctx, client, route)
		if err == nil {
			_, err = begin(client, attachment)(ctx, [][]byte{body}, false)
		}
		return err
	})
}

// checkLines reports the arguments that --lines excludes.
func (b *BodyFlags) checkLines() error {
	if b.Attach.File != nil {
		return cli.Usage("--lines and --attach cannot be used together")
	}
	if b.Body.Value != "" && b.Body.Value != "-" {
		return cli.Usage("--lines reads standard input, and takes no body")
	}
	return nil
}

// StoreTogether is like Store, but waits for the end of the input, and passes all lines in one
// call. It stores nothing if there are more than most.
func (b *BodyFlags) StoreTogether(a *cli.App, route string, most int, begin func(*fitz.Client, *fitz.Attachment) LineStore) error {
	if !b.Lines {
		return b.Store(a, route, begin)
	}
	if err := b.checkLines(); err != nil {
		return err
	}
	var all [][]byte
	err := scanLines(a.Stdin, BodyLines, func(number int, text string, _ bool) error {
		if number > most {
			return fmt.Errorf("at most %d lines can be stored together, so none is stored", most)
		}
		body, err := b.Encoding.Decode("body", text, BodyMax)
		all = append(all, body)
		return err
	})
	if err != nil {
		return err
	}
	return a.RunChange(func(ctx context.Context, client *fitz.Client) error {
		_, err := begin(client, nil)(ctx, all, false)
		if err == nil && len(all) == 1 {
			noteCarriageReturns(a, b.Encoding, all[0])
		}
		return err
	})
}

// noteCarriageReturns warns if the only line of an input looks like several.
func noteCarriageReturns(a *cli.App, e Encoding, line []byte) {
	if !e.Used() && utf8.Valid(line) && bytes.Contains(bytes.TrimRight(line, "\r"), []byte("\r")) {
		a.Note("the input was stored as one body: a carriage return alone does not end a line")
	}
}

// storeLines stores each line of standard input as a body, in their order.
func storeLines(ctx context.Context, a *cli.App, e Encoding, store LineStore) error {
	s := &storing{App: a, store: store}
	parse := func(_ int, text string) ([]byte, error) { return e.Decode("body", text, BodyMax) }
	var last []byte
	err := ReadLines(ctx, a.Stdin, BodyLines, parse, func(bodies [][]byte) error {
		last = bodies[len(bodies)-1]
		return s.all(ctx, bodies)
	})
	if err == nil {
		if s.stored == 1 {
			noteCarriageReturns(a, e, last)
		}
		return nil
	}
	progress := display.Counted(s.stored, "line") + " stored"
	if s.unsure {
		progress += ", and perhaps more"
	}
	if ctx.Err() != nil {
		a.Note("interrupted (%s)", progress)
	}
	if err = fmt.Errorf("%w (%s)", cli.MustBeRead(err), progress); s.unsure {
		return &cli.Failure{Code: cli.ExitLost, Err: err}
	}
	return err
}

// storing is one run of storeLines.
type storing struct {
	*cli.App
	store  LineStore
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
		if !IsTransient(err) {
			return err
		}
		if delay == 0 {
			s.Note("line %d: trying again: %v", s.stored+1, err)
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

// IsTransient reports whether a failed request may succeed if it is sent again later.
func IsTransient(err error) bool {
	switch fitz.CodeOf(err) {
	case fitz.CodeConnLost, fitz.CodeConnGoaway, fitz.CodeRequestTimeout, fitz.CodeAttachmentNotFound,
		fitz.CodeQueueBackendError, fitz.CodeStreamBackendError, fitz.CodeStreamSessionAlreadyActive:
		return true
	}
	return fitz.RetryOf(err) == fitz.RetryBackoff
}
