package token

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/fitzwire/fitz/broker/auth"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/devtoken"
	"github.com/fitzwire/fitz/internal/input"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
)

// secretEnv is the variable that holds a secret, as the broker reads it. There is no flag: arguments are visible on the whole machine.
var secretEnv = settings.SettingHmacSecret.Env

// secretMax bounds the file of a secret.
const secretMax = 64 << 10

type mintCmd struct {
	SecretFile  string        `name:"secret-file" type:"file" placeholder:"PATH" help:"File that contains the HS256 secret; a trailing newline is ignored. Without it, the secret comes from ${token_secret_env}."`
	Family      string        `name:"family" required:"" placeholder:"NAME" help:"Value of the claim that selects the tenant."`
	FamilyClaim string        `name:"family-claim" default:"${token_family_claim}" placeholder:"NAME" help:"Claim that selects the tenant (default ${token_family_claim})."`
	Permission  []string      `name:"permission" required:"" sep:"none" placeholder:"PATTERN#ACCESS" help:"A permission to grant; repeatable. ACCESS is read, write or *, for queues also send, consume or await, and for RPC also call or serve; without #ACCESS it is *."`
	Subject     string        `name:"subject" default:"${token_subject}" placeholder:"NAME" help:"Subject (the sub claim)."`
	Issuer      string        `name:"issuer" default:"" placeholder:"NAME" help:"Issuer (the iss claim). It must be empty if the broker has no issuer configured."`
	Audience    []string      `name:"audience" type:"names" default:"${token_audience}" placeholder:"NAME" help:"Audience (the aud claim)."`
	TTL         time.Duration `name:"ttl" default:"1h" help:"How long it is valid, in whole seconds."`
}

// Help is the long help text.
func (*mintCmd) Help() string {
	return `The JWT is signed with HS256 and meant for development and tests. In production, use an identity provider.
It has a random id (the jti claim), by which fitz token revoke can revoke it.`
}

// Run prints a token and nothing else.
func (c *mintCmd) Run(a *cli.App) error {
	if err := c.check(); err != nil {
		return err
	}
	secret, err := readSecret(a, c.SecretFile)
	if err != nil {
		return err
	}
	if len(secret) == 0 {
		return cli.Usage("no secret: give --secret-file or set %s", secretEnv)
	}
	token, err := devtoken.Mint(secret, devtoken.Claims{
		ID: rand.Text(), Issuer: c.Issuer, Subject: c.Subject, Audience: c.Audience, Expires: time.Now().Add(c.TTL),
		Permissions: c.Permission, Extra: map[string]any{c.FamilyClaim: c.Family},
	})
	if err != nil {
		return err
	}
	if int64(len(token)) > bounds.Default().TokenBytesMax {
		return cli.Usage("the token would have %d bytes; a broker accepts at most %d", len(token), bounds.Default().TokenBytesMax)
	}
	if a.JSON {
		return a.PrintJSON(a.Stdout, map[string]string{"token": token})
	}
	return a.Print(token)
}

// check refuses what every broker would refuse.
func (c *mintCmd) check() error {
	switch {
	case c.TTL < time.Second || c.TTL%time.Second != 0:
		return cli.Usage("--ttl is %v, not a number of whole seconds", c.TTL)
	case c.Family == "":
		return cli.Usage("--family is empty")
	case c.FamilyClaim == "":
		return cli.Usage("--family-claim is empty")
	case c.Subject == "":
		return cli.Usage("--subject is empty")
	case int64(len(c.Permission)) > bounds.Default().PermissionsMax:
		return cli.Usage("%d permissions; a broker accepts at most %d", len(c.Permission), bounds.Default().PermissionsMax)
	}
	for _, entry := range c.Permission {
		if _, ok := auth.ParseGrant(entry); !ok {
			return cli.Usage("--permission %s is not a pattern followed by #read, #write or #*, for queues also #send, #consume or #await, and for RPC also #call or #serve", strconv.Quote(entry))
		}
	}
	return nil
}

// readSecret returns the secret of a file, or of the environment when no file is named; empty when there is none.
func readSecret(a *cli.App, path string) ([]byte, error) {
	secret, from := []byte(a.Getenv(secretEnv)), secretEnv
	warning := input.SecretWarning(secret)
	if path != "" {
		content, err := input.ReadFile(path, secretMax)
		if err != nil {
			return nil, cli.Usage("--secret-file: %w", err)
		}
		secret, warning = input.Secret(content)
		from = path
		if len(secret) == 0 {
			return nil, cli.Usage("--secret-file: %s holds no secret", path)
		}
	}
	if warning != "" {
		a.Note("%s: %s", from, warning)
	}
	return secret, nil
}

type inspectCmd struct {
	Token         string `arg:"" optional:"" help:"The token, or - to read it from standard input. By default that of --token-file, or else standard input. If that is a terminal, a JWT that the environment names comes first."`
	tokenSettings `embed:""`
}

// tokenSettings are the broker's settings that decide how it reads a JWT.
type tokenSettings struct {
	SecretFile string   `name:"secret-file" type:"file" placeholder:"PATH" help:"Verify the token with the secret in this file, as a broker does."`
	Issuer     []string `name:"issuer" type:"names" placeholder:"NAME" help:"Issuers that the broker accepts; without one the issuer must be empty."`
	Audience   []string `name:"audience" type:"names" placeholder:"NAME" help:"Audiences that the broker accepts (default ${token_audiences})."`

	FamilyClaim       string `name:"family-claim" placeholder:"NAME" help:"Claim that selects the tenant (default ${token_family_claim})."`
	OrganisationClaim string `name:"organisation-claim" placeholder:"NAME" help:"Claim that takes precedence over the tenant claim when present."`
	CustomClaim       string `name:"custom-claim" placeholder:"NAME" help:"Claim object that holds permissions."`
	PermissionsClaim  string `name:"permissions-claim" placeholder:"NAME" help:"Claim that holds permissions."`
	RoleClaim         string `name:"role-claim" placeholder:"NAME" help:"Claim that holds roles (default ${token_role_claim})."`

	ScopePrefix  []string `name:"scope-prefix" placeholder:"URL" help:"URLs that the broker accepts before a scope."`
	TokenIDClaim string   `name:"token-id-claim" placeholder:"NAME" help:"Claim that identifies the token (default jti)."`
	TokenType    []string `name:"token-type" type:"names" placeholder:"TYPE" help:"Values of the header typ that the broker accepts; without one it is ignored."`
}

// Help is the long help text.
func (*inspectCmd) Help() string {
	return `Without --secret-file the JWT is not verified and may be forged. With it, the exit code is 1 if a broker with these
settings would reject the JWT. The signature and the secret are never printed.`
}

// inspection is the report on a token.
type inspection struct {
	// Verified: signature, issuer, audience, subject and times were checked and are right. Refused is why a broker refuses the token, as
	// far as it was checked.
	Verified    bool `json:"verified"`
	signed      bool
	expired     bool
	grants      []auth.Grant
	Refused     string       `json:"refused,omitempty"`
	Algorithm   string       `json:"algorithm"`
	KeyID       string       `json:"key_id,omitempty"`
	Issuer      any          `json:"issuer"`
	Subject     any          `json:"subject"`
	ID          string       `json:"id,omitempty"`
	Audience    any          `json:"audience"`
	Family      string       `json:"family"`
	FamilyClaim string       `json:"family_claim"`
	NotBefore   string       `json:"not_before,omitempty"`
	Expires     string       `json:"expires,omitempty"`
	ExpiresIn   string       `json:"expires_in,omitempty"`
	Permissions []permission `json:"permissions"`
}

// permission is one entry and what it gives.
type permission struct {
	Pattern string   `json:"pattern"`
	Domain  string   `json:"domain"`
	Grants  []string `json:"grants"` // empty: the pattern matches no route of its domain
}

// Run shows a token.
func (c *inspectCmd) Run(a *cli.App) error {
	text, err := c.token(a)
	if err != nil {
		return err
	}
	shown, err := c.inspect(a, text)
	if err != nil {
		return err
	}
	if err := showInspection(a, shown); err != nil {
		return err
	}
	if c.SecretFile != "" && shown.Refused != "" {
		return cli.Exit(cli.ExitFailure)
	}
	return nil
}

// token returns the JWT to inspect, or - for standard input. A JWT that is piped in wins over one of the environment.
func (c *inspectCmd) token(a *cli.App) (string, error) {
	if c.Token == "" && !a.Given["token-file"] {
		if info, err := a.Stdin.Stat(); err == nil && info.Mode()&os.ModeCharDevice == 0 {
			return "-", nil
		}
	}
	return chosenToken(a, c.Token)
}

// inspect reads the token of an argument, and verifies it if there is a secret.
func (c *tokenSettings) inspect(a *cli.App, argument string) (inspection, error) {
	text, err := readToken(a, argument)
	if err != nil {
		return inspection{}, err
	}
	limits := bounds.Default()
	token, err := auth.Decode(text, limits.TokenBytesMax, limits.TokenJSONDepthMax)
	if err != nil {
		return inspection{}, cli.Usage("%w: a JWT is three dot-separated base64url parts, the first two being JSON objects without duplicate keys", err)
	}
	shown := c.look(token, time.Now())
	if c.SecretFile != "" {
		err = c.verify(a, text, &shown)
	}
	return shown, err
}

// readToken returns the token of an argument or of standard input.
func readToken(a *cli.App, argument string) ([]byte, error) {
	if argument != "-" {
		return []byte(input.Clean(argument)), nil
	}
	text, err := input.ReadAllText(a.Stdin, 4*bounds.Default().TokenBytesMax) // room for UTF-16 and white space
	if err != nil {
		return nil, cli.Usage("standard input: %w", err)
	}
	return []byte(input.Clean(string(text))), nil
}

// config is that of a broker with the settings that were given.
func (c *tokenSettings) config() auth.Config {
	return auth.Config{
		Issuers: c.Issuer, Audiences: c.Audience, FamilyClaim: c.FamilyClaim, OrganisationClaim: c.OrganisationClaim,
		CustomClaim: c.CustomClaim, PermissionsClaim: c.PermissionsClaim, RoleClaim: c.RoleClaim, ScopePrefixes: c.ScopePrefix,
		TokenIDClaim: c.TokenIDClaim, TokenTypes: c.TokenType}
}

// look reads the content of a token.
func (c *tokenSettings) look(token *auth.Token, now time.Time) inspection {
	shown := inspection{Issuer: token.Claims["iss"], Subject: token.Claims["sub"], Audience: token.Claims["aud"], Permissions: []permission{}}
	shown.Algorithm, _ = token.Header["alg"].(string)
	shown.KeyID, _ = token.Header["kid"].(string)
	shown.ID = c.config().TokenID(token.Claims)
	shown.Family, shown.FamilyClaim = c.config().Identity(token.Claims)
	if begins, ok := instant(token.Claims["nbf"]); ok {
		shown.NotBefore = begins.Format(time.RFC3339)
	}
	if expires, ok := instant(token.Claims["exp"]); ok {
		shown.Expires = expires.Format(time.RFC3339)
		shown.expired = !expires.After(now)
		shown.ExpiresIn = expires.Sub(now).Truncate(time.Second).String()
	}
	grants, err := c.config().Grants(token.Claims, bounds.Default())
	if err != nil {
		shown.Refused = err.Error()
	}
	if shown.Family == "" {
		shown.Refused = string(auth.ReasonFamily)
	}
	shown.grants = grants
	for _, g := range grants {
		p := permission{Pattern: g.Pattern(), Domain: g.Scheme(), Grants: []string{}}
		for _, level := range g.Levels() {
			if !g.Empty() {
				p.Grants = append(p.Grants, level.String())
			}
		}
		shown.Permissions = append(shown.Permissions, p)
	}
	return shown
}

// instant is the time of a claim, if RFC 3339 can express it.
func instant(claim any) (time.Time, bool) {
	t, ok := auth.NumericDate(claim)
	t = t.UTC()
	return t, ok && t.Year() >= 1 && t.Year() <= 9999
}

// verify checks a token as a broker does that knows its family.
func (c *tokenSettings) verify(a *cli.App, text []byte, shown *inspection) error {
	secret, err := readSecret(a, c.SecretFile)
	if err != nil {
		return err
	}
	config := c.config()
	config.HMACSecret, config.FamilyMap = secret, map[string]uint32{shown.Family: 1}
	authority, err := auth.New(auth.Options{Config: config, Limits: bounds.Default(), Clock: clock.System()})
	if err != nil {
		return err
	}
	_, reason := authority.Verify(text)
	shown.Verified = reason == ""
	shown.signed = shown.Verified || reason == auth.ReasonExpired || reason == auth.ReasonNotYetValid // which are looked at behind the signature
	if _, err := authority.Connect(text); err != nil && reason == "" {
		reason = refusalOf(err)
	}
	if reason != "" {
		shown.Refused = string(reason)
	}
	return nil
}

func refusalOf(err error) auth.Reason {
	var refusal *auth.Refusal
	if errors.As(err, &refusal) {
		return refusal.Reason
	}
	return ""
}

func showInspection(a *cli.App, shown inspection) error {
	if a.JSON {
		return a.PrintJSON(a.Stdout, shown)
	}
	return a.Print(strings.Join(shown.lines(), "\n"))
}

// lines is the report for people.
func (i inspection) lines() []string {
	verdict := "not verified: this token may be forged"
	switch {
	case i.signed && !i.Verified:
		verdict = "the signature is valid, but a broker would reject the token"
	case i.Verified:
		verdict = "verified: signature, issuer, audience, subject and times are valid"
	}
	lines := []string{verdict}
	add := func(name, value string) { lines = append(lines, fmt.Sprintf("%-11s %s", name, value)) }
	if i.Refused != "" {
		add("refused", i.Refused)
	}
	add("algorithm", display.Text(i.Algorithm))
	if i.KeyID != "" {
		add("key id", display.Text(i.KeyID))
	}
	add("issuer", shownClaim(i.Issuer))
	add("subject", shownClaim(i.Subject))
	if i.ID != "" {
		add("id", display.Text(i.ID))
	}
	add("audience", shownClaim(i.Audience))
	add("tenant", fmt.Sprintf("%s (claim %s)", shownClaim(i.Family), display.Text(i.FamilyClaim)))
	if i.NotBefore != "" {
		add("not before", i.NotBefore)
	}
	add("expires", i.expiry())
	for _, p := range i.Permissions {
		gives := "grants " + strings.Join(p.Grants, ", ")
		if len(p.Grants) == 0 {
			gives = "grants nothing: no route of " + p.Domain + " matches"
		}
		add("permission", display.Text(p.Pattern)+" "+gives)
	}
	return lines
}

func (i inspection) expiry() string {
	if i.Expires == "" {
		return "never, or the time is invalid"
	}
	if ago, past := strings.CutPrefix(i.ExpiresIn, "-"); past || i.ExpiresIn == "0s" {
		return fmt.Sprintf("%s (%s ago)", i.Expires, ago)
	}
	return fmt.Sprintf("%s (in %s)", i.Expires, i.ExpiresIn)
}

// shownClaim is a claim as JSON, escaped; missing when it is not there.
func shownClaim(claim any) string {
	if claim == nil {
		return "missing"
	}
	text, err := json.Marshal(claim)
	if err != nil {
		return "missing"
	}
	return display.Text(string(text))
}

// Vars returns the values that the tags of the commands' flags name.
func Vars() kong.Vars {
	return kong.Vars{
		"token_secret_env": secretEnv,
		"token_subject":    settings.DevelopmentSubject, "token_audience": settings.DevelopmentAudience,
		"token_audiences":    strings.ReplaceAll(settings.SettingAudiences.Default, ",", " and "),
		"token_family_claim": settings.SettingFamilyClaim.Default, "token_role_claim": settings.SettingRoleClaim.Default,
	}
}
