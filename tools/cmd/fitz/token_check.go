package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/broker/auth"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/input"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
)

type checkTokenCmd struct {
	Action string `arg:"" help:"An access such as read, write, send, consume, await, call or serve, or an operation such as queue.send or stream.delete."`
	Route  string `arg:"" help:"The route or selector."`
	Token  string `arg:"" optional:"" help:"The token, or - to read it from standard input. By default the one that other commands present, or else standard input."`

	tokenSettings     `embed:""`
	ProtectConnectors bool `name:"protect-connectors" help:"Check as a broker with this setting does."`
}

// Help is the long help text.
func (*checkTokenCmd) Help() string {
	return `The exit code is 0 if the JWT permits the action, and 1 if not. No broker is asked. Without --secret-file only the
permissions and the expiry are checked, not the signature or issuer. With auth: peer, permissions come from the principals table instead.`
}

// verdict is the report of token check.
type verdict struct {
	Allowed bool   `json:"allowed"`
	By      string `json:"by,omitempty"`      // the permission that allows it
	Missing string `json:"missing,omitempty"` // the narrowest permission that would
	Refused string `json:"refused,omitempty"` // why a broker rejects the token
}

// Run prints whether a token permits an action.
func (c *checkTokenCmd) Run(a *app) error {
	level, target, err := c.needs()
	if err != nil {
		return err
	}
	text, err := c.token(a)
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
	config := auth.Config{ProtectConnectors: c.ProtectConnectors}
	at := slices.IndexFunc(token.grants, func(g auth.Grant) bool {
		return config.NewAccess(1, []auth.Grant{g}).Allows(level, target)
	})
	var v verdict
	var line string
	switch {
	case token.Refused != "":
		v.Refused = token.Refused
		line = "denied: a broker rejects the token: " + v.Refused
	case at < 0:
		v.Missing = entryOf(target.Text(), []wire.AccessLevel{level})
		line = "denied: it needs the permission " + v.Missing + ", or one that contains it"
		if auth.NewAccess(1, token.grants).Allows(level, target) {
			line = "denied: with protect_connectors, only a permission that names the realm " + auth.ConnectorRealm + " writes there"
		}
	default:
		v.Allowed, v.By = true, entryOf(token.grants[at].Pattern(), token.grants[at].Levels())
		line = "allowed by " + v.By
	}
	if a.json {
		err = a.printJSON(a.stdout, v)
	} else {
		err = a.print(display.Text(line))
	}
	if err == nil && !v.Allowed {
		return ended(exitFailure)
	}
	return err
}

// token returns the argument, or else the JWT that other commands present, or else - for standard input.
func (c *checkTokenCmd) token(a *app) (string, error) {
	if c.Token != "" || a.security.TokenFile == "" {
		return cmp.Or(c.Token, a.variable(fitz.EnvToken), "-"), nil
	}
	text, err := input.ReadText(a.security.TokenFile, pemFileMax)
	if err != nil {
		return "", usage("--token-file: %w", err)
	}
	return string(text), nil
}

// composite has the access of the SDKs' operations that consist of other requests. Errors name them.
var composite = map[string]string{
	"kv.get": "read", "kv.view": "read", "kv.put": "write", "kv.insert": "write", "kv.delete": "write", "kv.update": "write",
	"lease.observe": "read", "queue.outbox": "send", "rpc.serve": "serve", "stream.append": "write",
}

// needs returns the access that the action needs, and the routes that one permission must cover.
func (c *checkTokenCmd) needs() (wire.AccessLevel, pattern.Selector, error) {
	text := input.Clean(c.Route)
	scheme, _, _ := strings.Cut(text, "://")
	grammar := route.ByScheme[scheme]
	if grammar == nil {
		return 0, pattern.Selector{}, usage("%q is not a route or selector such as queue://acme/jobs/mail", c.Route)
	}
	target, err := grammar.ParseSelector(text)
	if err != nil {
		return 0, target, usage("%w", err)
	}
	action := cmp.Or(composite[c.Action], c.Action)
	var known []string
	for _, p := range wire.Permissions {
		switch {
		case p.Scheme != scheme:
		case action == p.Level.String():
			return p.Level, target, nil
		case p.Level.Within() != 0 && action == p.Level.Within().String():
			return p.Level.Within(), target, nil
		case action != p.Name && action != p.Type.String():
			known = append(known, p.Level.String(), p.Name)
		case p.Everything:
			target, err = grammar.ParseGrant(scheme + "://**")
			return p.Level, target, err
		default:
			return p.Level, target, nil
		}
	}
	known = slices.Compact(slices.Sorted(slices.Values(known)))
	return 0, target, usage("%q is no action on %s routes; use one of %s", c.Action, scheme, strings.Join(known, ", "))
}

// entryOf returns the permission that grants levels on a pattern.
func entryOf(pattern string, levels []wire.AccessLevel) string {
	if slices.Contains(levels, wire.AccessAll) {
		return pattern + "#*"
	}
	return fmt.Sprintf("%s#%v", pattern, levels[0])
}
