package payload

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/arg"
)

// This file has the syntax that the lines of "kv apply" and "commit" share.

// Blanks are the characters that separate the words of a line.
const Blanks = " \t"

var errQuotes = errors.New("a quoted word is unterminated, has an invalid escape or invalid UTF-8, or is not followed by a space")

// SplitWords splits a line into words, which Encoding.Word may have quoted. A comment has no words.
// singleQuoted reports single quotes around one or more words, which a shell would remove and which
// are data here.
func SplitWords(text string) (words []string, singleQuoted bool, err error) {
	if strings.HasPrefix(strings.TrimLeft(text, Blanks), "#") {
		return nil, false, nil
	}
	opened := false // a word has begun with a single quote
	for {
		if text = strings.TrimLeft(text, Blanks); text == "" {
			return words, singleQuoted, nil
		}
		if text[0] != '"' {
			end := strings.IndexAny(text+" ", Blanks)
			rest, opens := strings.CutPrefix(text[:end], "'")
			singleQuoted = singleQuoted || opened && text[:end] == "'"
			opened = opened || opens
			singleQuoted = singleQuoted || opened && strings.HasSuffix(rest, "'")
			words, text = append(words, text[:end]), text[end:]
			continue
		}
		quoted, err := strconv.QuotedPrefix(text)
		text = text[len(quoted):]
		if err != nil || !utf8.ValidString(quoted) || strings.IndexAny(text+" ", Blanks) != 0 {
			return nil, false, errQuotes
		}
		word, _ := strconv.Unquote(quoted) // it was checked
		words = append(words, word)
	}
}

// QuoteWarning counts the lines that have single quotes, so that one warning covers them all.
type QuoteWarning struct{ first, count int }

// Add records a line's number, if SplitWords has found single quotes in it.
func (w *QuoteWarning) Add(line int, singleQuoted bool) {
	if !singleQuoted {
		return
	}
	if w.count == 0 {
		w.first = line
	}
	w.count++
}

// Print prints the warning, if any line had single quotes.
func (w *QuoteWarning) Print(a *cli.App) {
	if w.count == 0 {
		return
	}
	lines := fmt.Sprint("line ", w.first)
	if w.count > 1 {
		lines += fmt.Sprintf(" and %d more", w.count-1)
	}
	a.Note("%s: single quotes are stored as part of the data; only double quotes group words and are removed", lines)
}

// CutTTL removes "--ttl DURATION" or "--ttl=DURATION" from the end of a line. The first words, up to required, are
// operands whatever they look like.
func CutTTL(words []string, required int) (rest []string, ttl time.Duration, err error) {
	last := len(words) - 1
	text, joined := strings.CutPrefix(words[last], "--ttl=")
	switch {
	case joined && last >= required:
		rest = words[:last]
	case last > required && words[last-1] == "--ttl":
		rest, text = words[:last-1], words[last]
	default:
		return words, 0, nil
	}
	if ttl, err = time.ParseDuration(text); err != nil {
		return nil, 0, fmt.Errorf("--ttl: %.40q is not a duration such as 90s or 1h", text)
	}
	return rest, ttl, arg.CheckKeyTTL(ttl)
}
