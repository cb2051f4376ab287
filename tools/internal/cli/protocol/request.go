// Package protocol has the commands that work on the wire protocol itself, whatever the domain:
// "fitz request" calls any operation with JSON, and "fitz decode" explains encoded bytes.
package protocol

import (
	"context"
	"fmt"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/input"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/arg"
	"github.com/fitzwire/fitz/tools/internal/cli/output"
	"github.com/fitzwire/fitz/tools/internal/cli/payload"
	"github.com/fitzwire/fitz/tools/internal/cli/request"
)

// RequestCommand is "fitz request".
type RequestCommand struct {
	Operation string    `arg:"" optional:"" help:"DOMAIN.OPERATION, such as queue.peek. Without it, the operations are listed."`
	Fields    arg.Bytes `arg:"" optional:"" name:"json" help:"The request as a JSON object, or - to read it from standard input. Without it, the operation is described and nothing is sent."`
}

// Help is the long help text.
func (*RequestCommand) Help() string {
	return `It calls any operation that is one request with one reply, also of your own domains, and prints the reply as JSON:

	fitz request queue.enqueue '{"route": "queue://acme/mail/send", "body": "hello", "delay": 5}'

Fields have the names and units of the specification. A number may be a string. Bytes are text, or base64 under the key
NAME_base64. An enumeration is its name, a UUID is hexadecimal, and a union is an object whose one key names the variant.

The request is sent as it is, in a session that then ends. So a listing returns one page, a large body is only named in
"files", and a transaction is rolled back.`
}

// Run lists the operations, describes one, or calls it.
func (c *RequestCommand) Run(a *cli.App) error {
	if c.Operation == "" {
		return listOperations(a)
	}
	call, err := request.Find(c.Operation)
	if err != nil {
		return cli.Usage("%w", err)
	}
	if !c.Fields.Given {
		return a.PrintEither(call.Help(), strings.Join(call.Help().Lines(), "\n"))
	}
	text := []byte(c.Fields.Value)
	if c.Fields.Value == "-" {
		if text, err = input.ReadAllText(a.Stdin, int64(payload.TextLimit(bounds.RecordValueMax))); err != nil {
			return cli.Usage("standard input: %w", err)
		}
	}
	if err := call.Parse(text); err != nil {
		return cli.Usage("%s: %w", call.SpecName(), err)
	}
	run := a.RunChange
	if call.ReadOnly {
		run = a.RunRead
	}
	return run(func(ctx context.Context, client *fitz.Client) error {
		if err := client.Request(ctx, call.PlainOperation, call.Route(), call.Wait()); err != nil {
			return err
		}
		return a.PrintJSON(a.Stdout, call.Result())
	})
}

func listOperations(a *cli.App) error {
	rows := output.NewTable(a, "OPERATION", "DESCRIPTION")
	for _, call := range request.All() {
		if err := rows.Add(call.Help(), call.SpecName(), call.Doc()); err != nil {
			return err
		}
	}
	return rows.End(nil)
}

// PrintHelp answers --help. After the name of an operation it describes that operation.
func PrintHelp(options kong.HelpOptions, ctx *kong.Context) error {
	if command := ctx.Selected(); command != nil && command.Name == "request" {
		for _, argument := range ctx.Args {
			if call, err := request.Find(argument); err == nil {
				_, err := fmt.Fprintln(ctx.Stdout, strings.Join(call.Help().Lines(), "\n"))
				return err
			}
		}
	}
	return kong.DefaultHelpPrinter(options, ctx)
}
