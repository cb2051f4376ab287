// Package arg checks and converts the arguments and flag values that several groups of commands
// take: routes, durations, times and headers. Commands check them before they connect, so that
// invalid usage needs no broker.
package arg

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/alecthomas/kong"

	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/tools/internal/cli"
)

// Bytes is an argument or flag that need not be UTF-8. In a string, the parser would replace
// invalid bytes.
type Bytes struct {
	// Value has the bytes as they were typed.
	Value string
	// Given tells an empty argument from an absent one.
	Given bool
}

// Decode implements kong.MapperValue.
func (b *Bytes) Decode(ctx *kong.DecodeContext) error {
	token, err := ctx.Scan.PopValue("text")
	b.Value, b.Given = fmt.Sprint(token.Value), true
	return err
}

// CheckSelector returns a usage error unless text is a selector of the domain with this grammar. A
// selector is a route that may have wildcards.
func CheckSelector(g *pattern.Grammar, text string) error {
	if _, err := g.ParseSelector(text); err != nil {
		return cli.Usage("selector: %w", err)
	}
	return nil
}

// CheckRoute returns a usage error unless text is a route of the domain with this grammar.
func CheckRoute(g *pattern.Grammar, text string) error {
	if _, err := g.ParseRoute(text); err != nil {
		return cli.Usage("route: %w", err)
	}
	return nil
}

// IfGiven returns a pointer to a flag's value, or nil if the command line does not have the flag.
func IfGiven[T any](given cli.GivenFlags, name string, value T) *T {
	if !given[name] {
		return nil
	}
	return &value
}

// ExactlyOne returns a usage error unless exactly one of some alternatives is given. The first
// parameter lists them for the message.
func ExactlyOne(alternatives string, given ...bool) error {
	if first := slices.Index(given, true); first < 0 || slices.Contains(given[first+1:], true) {
		return cli.Usage("give exactly one of %s", alternatives)
	}
	return nil
}

// ParseAmount reads the number that an increment adds to a KV key.
func ParseAmount(text string) (int64, error) {
	amount, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("the amount %.40q is not a signed 64-bit integer", text)
	}
	return amount, nil
}

// ParseHeaders reads the values of the flag --header, which have the form NAME=VALUE.
func ParseHeaders(flags []Bytes) (map[string]string, error) {
	headers := map[string]string{}
	for _, flag := range flags {
		name, value, found := strings.Cut(flag.Value, "=")
		_, repeated := headers[name]
		switch {
		case !found || name == "":
			return nil, cli.Usage("--header must be NAME=VALUE, not %q", flag.Value)
		case !utf8.ValidString(flag.Value):
			return nil, cli.Usage("--header %q is not UTF-8", name)
		case repeated:
			return nil, cli.Usage("--header %q is given twice", name)
		}
		headers[name] = value
	}
	return headers, nil
}
