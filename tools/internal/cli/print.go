package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/term"

	"github.com/fitzwire/fitz/internal/plainjson"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
)

// Note writes a line for people to standard error.
func (a *App) Note(format string, args ...any) {
	fmt.Fprintln(a.Stderr, "fitz: "+display.Text(fmt.Sprintf(format, args...)))
}

// Terminal returns the standard output, and whether it is a terminal.
func (a *App) Terminal() (*os.File, bool) {
	file, ok := a.Stdout.(*os.File)
	return file, ok && term.IsTerminal(int(file.Fd()))
}

// Events returns where a command reports what happens: standard output, or standard error if
// StdoutTaken is set.
func (a *App) Events() io.Writer {
	if a.StdoutTaken {
		return a.Stderr
	}
	return a.Stdout
}

// Print writes one line to standard output without buffering, so that the reader of a pipe sees it
// at once.
func (a *App) Print(line string) error {
	_, err := io.WriteString(a.Stdout, line+"\n")
	return err
}

// PrintLines writes several lines to standard output in one write.
func (a *App) PrintLines(lines []string) error { return a.Print(strings.Join(lines, "\n")) }

// PrintJSON writes one object on one line.
func (a *App) PrintJSON(w io.Writer, value any) error {
	var b bytes.Buffer
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(value); err != nil {
		return err
	}
	_, err := w.Write(plainjson.Escape(b.Bytes()))
	return err
}

// PrintDone reports a success: it prints the object with --json, and nothing otherwise.
func (a *App) PrintDone(object map[string]any) error {
	if !a.JSON {
		return nil
	}
	return a.PrintJSON(a.Events(), object)
}

// PrintEither prints a line, or with --json an object.
func (a *App) PrintEither(object any, line string) error {
	if a.JSON {
		return a.PrintJSON(a.Stdout, object)
	}
	return a.Print(line)
}
