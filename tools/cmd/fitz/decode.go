package main

import (
	"strings"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/internal/input"
	"github.com/fitzwire/fitz/tools/internal/cli/decode"
)

type decodeCmd struct {
	Hex  []string `arg:"" name:"hex" help:"Hexadecimal digits of one message, or - to read them from standard input."`
	From string   `enum:"client,broker,auto" default:"auto" help:"Who sent it: client, broker or auto."`
}

// Help is the long help text.
func (*decodeCmd) Help() string {
	return `The input is one or more records, or a whole TCP message with its length prefix. A request and its reply share a type
number, so without --from both are tried and the last line says which fits. Malformed input is shown with its offset, the resulting
error code or other reaction, and the rule. The exit code is then 100.`
}

// inputMax bounds what is read from standard input: the digits of the largest message with generous space between them.
const inputMax = 8 * bounds.FrameRecvMax

// Run decodes one message.
func (c *decodeCmd) Run(a *app) error {
	text := strings.Join(c.Hex, " ")
	if text == "-" {
		digits, err := input.ReadAllText(a.stdin, inputMax)
		if err != nil {
			return usage("standard input: %w", err)
		}
		text = string(digits)
	}
	data, err := decode.Hex(text)
	if err != nil {
		return usage("%w", err)
	}
	from := decode.Side(c.From)
	if c.From == "auto" {
		from = decode.Either
	}
	report := decode.Message(data, from)
	if err := a.showReport(report); err != nil {
		return err
	}
	if report.Problem != nil {
		return ended(exitFindings)
	}
	return nil
}

func (a *app) showReport(report decode.Report) error {
	if a.json {
		return a.printJSON(a.stdout, report)
	}
	return a.print(strings.Join(report.Lines(), "\n"))
}
