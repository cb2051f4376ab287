package token

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/broker/auth"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/input"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
)

type checkCmd struct {
	Action string `arg:"" help:"An access such as read, write, send, consume, await, call or serve, or an operation such as queue.send or stream.delete."`
	Route  string `arg:"" help:"The route or selector."`
	Token  string `arg:"" optional:"" help:"The token, or - to read it from standard input. By default the one that other commands present, or else standard input."`

	On   []string `name:"on" sep:"none" placeholder:"ROUTE" help:"A further route or selector of the operation, such as the queue of a schedule or stream consumer; repeatable."`
	With []string `name:"with" sep:"none" placeholder:"CONDITION" help:"A condition that holds, such as replace for a send, or existing for a stream consumer; repeatable."`

	tokenSettings     `embed:""`
	ProtectConnectors bool `name:"protect-connectors" default:"true" help:"Check as a broker with this setting does. For a broker that turns it off, give --protect-connectors=false."`
}

// Help is the long help text.
func (*checkCmd) Help() string {
	return `The exit code is 0 if the JWT permits the action, and 1 if not. No broker is asked. Without --secret-file only the
permissions and the expiry are checked, not the signature or issuer. With auth: peer, permissions come from the principals table instead.

Every access that the operation needs is checked. The exit code is 2 if the answer depends on a route that --on must name.
Standard error lists the access that an option, such as replace or a schedule's queue, would need and that the JWT may lack.

For a send with --with parent, and for queue.results, name the children's queue first and the parent's with the last --on.`
}

// verdict is the report of token check.
type verdict struct {
	Allowed bool   `json:"allowed"`
	By      string `json:"by,omitempty"`      // the permission that allows it
	Missing string `json:"missing,omitempty"` // the narrowest permission that would
	Refused string `json:"refused,omitempty"` // why a broker rejects the token

	// An operation can need several permissions. These are the ones after the first.
	AlsoBy      []string `json:"also_by,omitempty"`
	AlsoMissing []string `json:"also_missing,omitempty"`
}

// Run prints whether a token permits an action.
func (c *checkCmd) Run(a *cli.App) error {
	question, err := c.question()
	if err != nil {
		return err
	}
	text, err := chosenToken(a, c.Token)
	if err != nil {
		return err
	}
	token, err := c.inspect(a, text)
	if err != nil {
		return err
	}
	if token.Refused == "" && token.expired {
		token.Refused = string(auth.ReasonExpired)
	}
	answer, err := auth.Config{OpenConnectors: !c.ProtectConnectors}.Check(token.grants, question)
	if err != nil {
		return cli.Usage("%w", err)
	}
	var v verdict
	var line string
	switch {
	case token.Refused != "":
		v.Refused = token.Refused
		line = "denied: a broker rejects the token: " + v.Refused
	case len(answer.Missing) > 0:
		v, line = denial(answer.Missing)
		if open, _ := (auth.Config{OpenConnectors: true}).Check(token.grants, question); len(open.Missing) == 0 { // the question is valid
			line = "denied: with protect_connectors, only a permission that names the realm " + auth.ConnectorRealm + " writes there"
		}
	case !answer.Allowed():
		return cli.Usage("%s also needs %s; name the route with --on", c.Action, accessOf(answer.Unnamed[0]))
	default:
		v, line = approval(answer.By)
		for _, r := range answer.Otherwise {
			if circumstance := circumstanceOf(r, question); circumstance != "" {
				fmt.Fprintf(a.Stderr, "not checked: %s, which %s adds\n", accessOf(r), circumstance)
			}
		}
	}
	if a.JSON {
		err = a.PrintJSON(a.Stdout, v)
	} else {
		err = a.Print(display.Text(line))
	}
	if err == nil && !v.Allowed {
		return cli.Exit(cli.ExitFailure)
	}
	return err
}

// chosenToken returns the argument, or else the JWT that other commands present, or else - for standard input.
func chosenToken(a *cli.App, argument string) (string, error) {
	if argument != "" || a.TokenFile() == "" {
		return cmp.Or(argument, a.Getenv(fitz.EnvToken), "-"), nil
	}
	text, err := input.ReadText(a.TokenFile(), cli.PEMFileMax)
	if err != nil {
		return "", cli.Usage("--token-file: %w", err)
	}
	return string(text), nil
}

// question returns what the arguments ask.
func (c *checkCmd) question() (auth.Question, error) {
	q := auth.Question{Action: c.Action, With: c.With}
	for _, given := range append([]string{c.Route}, c.On...) {
		text := input.Clean(given)
		scheme, _, _ := strings.Cut(text, "://")
		grammar := route.ByScheme[scheme]
		if grammar == nil {
			return q, cli.Usage("%q is not a route or selector such as queue://acme/jobs/mail", given)
		}
		target, err := grammar.ParseSelector(text)
		if err != nil {
			return q, cli.Usage("%w", err)
		}
		q.Targets = append(q.Targets, target)
	}
	if _, err := (auth.Config{}).Check(nil, q); err != nil { // before the JWT is read from standard input
		return q, cli.Usage("%w", err)
	}
	return q, nil
}

// approval returns the report and the line for an action that grants allow.
func approval(grants []auth.Grant) (verdict, string) {
	var entries []string
	for _, g := range grants {
		entries = appendOnce(entries, entryOf(g.Pattern(), g.Levels()))
	}
	return verdict{Allowed: true, By: entries[0], AlsoBy: entries[1:]}, "allowed by " + strings.Join(entries, " and ")
}

// denial returns the report and the line for an action that lacks permissions.
func denial(missing []auth.Requirement) (verdict, string) {
	var entries []string
	for _, r := range missing {
		entries = appendOnce(entries, entryOf(r.Target.Text(), []wire.AccessLevel{r.Level}))
	}
	v := verdict{Missing: entries[0], AlsoMissing: entries[1:]}
	if len(entries) == 1 {
		return v, "denied: it needs the permission " + v.Missing + ", or one that contains it"
	}
	return v, "denied: it needs the permissions " + strings.Join(entries, " and ") + ", or ones that contain them"
}

func appendOnce(entries []string, entry string) []string {
	if slices.Contains(entries, entry) {
		return entries
	}
	return append(entries, entry)
}

// accessOf describes a requirement without its routes, such as "#send on the queue".
func accessOf(r auth.Requirement) string {
	return entryOf("", []wire.AccessLevel{r.Level}) + " on " + r.Of
}

// circumstanceOf returns the flag that would make a requirement apply, or "" if the question has ruled it out.
func circumstanceOf(r auth.Requirement, q auth.Question) string {
	switch {
	case slices.Contains(q.With, r.Unless):
		return ""
	case r.With != "" && !slices.Contains(q.With, r.With):
		return "--with " + r.With
	}
	return "--on " + r.Scheme + "://..."
}

// entryOf returns the permission that grants levels on a pattern.
func entryOf(pattern string, levels []wire.AccessLevel) string {
	if slices.Contains(levels, wire.AccessAll) {
		return pattern + "#*"
	}
	if levels[0] == wire.AccessExchange { // serve allows it too
		return pattern + "#" + wire.AccessCall.String()
	}
	return fmt.Sprintf("%s#%v", pattern, levels[0])
}
