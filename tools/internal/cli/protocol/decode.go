package protocol

import (
	"strings"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/internal/input"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/decode"
)

// DecodeCommand is "fitz decode".
type DecodeCommand struct {
	Hex  []string `arg:"" name:"hex" help:"Hexadecimal digits of one message, or - to read them from standard input."`
	From string   `enum:"client,broker,auto" default:"auto" help:"Who sent it: client, broker or auto."`
}

// Help is the long help text.
func (*DecodeCommand) Help() string {
	return `The input is one or more records, or a whole TCP message with its length prefix. A request and its reply share a type
number, so without --from both are tried and the last line says which fits. Malformed input is shown with its offset, the resulting
error code or other reaction, and the rule. The exit code is then 100.`
}

// inputMax bounds what is read from standard input: the digits of the largest message with generous space between them.
const inputMax = 8 * bounds.FrameRecvMax

// Run decodes one message.
func (c *DecodeCommand) Run(a *cli.App) error {
	text := strings.Join(c.Hex, " ")
	if text == "-" {
		digits, err := input.ReadAllText(a.Stdin, inputMax)
		if err != nil {
			return cli.Usage("standard input: %w", err)
		}
		text = string(digits)
	}
	data, err := decode.Hex(text)
	if err != nil {
		return cli.Usage("%w", err)
	}
	from := decode.Side(c.From)
	if c.From == "auto" {
		from = decode.Either
	}
	report := decode.Message(data, from)
	if err := showReport(a, report); err != nil {
		return err
	}
	if report.Problem != nil {
		return cli.Exit(cli.ExitFindings)
	}
	return nil
}

func showReport(a *cli.App, report decode.Report) error {
	if a.JSON {
		return a.PrintJSON(a.Stdout, report)
	}
	return a.Print(strings.Join(report.Lines(), "\n"))
}
