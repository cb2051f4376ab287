package cli

// This file decides which tenant (family) a command acts on: that of --family, else of the admin
// token, else of the JWT. No command does so itself. AdminClient.RequestWithBody adds the tenant to
// every admin request that takes one, and App.Connect checks every session.
//
// Only the broker knows how it maps a JWT, a certificate or a user to a family. So a session is opened, and looked
// up by its ID in the admin interface, which also proves that both addresses belong to one broker.

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/input"
)

// familyFlag is the flag of every command that acts on one family.
type familyFlag struct{ Family uint32 }

const familyHelp = "Tenant number. By default that of the admin token, or else of the JWT."

// withoutFamily are the commands, and groups of commands, that need no broker or concern all of it. The flag of
// sessions is a filter, and that of token mint a claim.
var withoutFamily = []string{
	"backup", "cluster", "completion", "decode", "demo", "man", "overview", "schedule next", "sessions", "status",
	"token check", "token inspect", "token mint", "version",
	"contract asyncapi", "contract breaking", "contract check", "contract gen", "contract grants", "contract init", "contract schema",
}

// addTo gives the flag to every other command. It is a copy of the filter of sessions, so it parses numbers alike.
func (f *familyFlag) addTo(program *kong.Kong) error {
	commands := program.Model.Leaves(false)
	sessions := commands[slices.IndexFunc(commands, func(n *kong.Node) bool { return n.Path() == "sessions" })]
	flag := *sessions.Flags[slices.IndexFunc(sessions.Flags, func(f *kong.Flag) bool { return f.Name == "family" })]
	value := *flag.Value
	flag.Value, value.Flag = &value, &flag
	value.Help, value.OrigHelp, value.Target = familyHelp, familyHelp, reflect.ValueOf(&f.Family).Elem()
	for _, command := range commands {
		covers := func(name string) bool { return strings.HasPrefix(command.Path()+" ", name+" ") }
		if !slices.ContainsFunc(withoutFamily, covers) {
			command.Flags = append(command.Flags, &flag)
		}
	}
	return nil
}

// isAt reports whether a part of the command line is this flag.
func (f *familyFlag) isAt(p *kong.Path) bool {
	return p.Flag != nil && p.Flag.Target.Addr().Interface() == any(&f.Family)
}

// identity names what decides the family of a session. It is empty for an anonymous one.
func (a *App) identity() string {
	switch {
	case a.security.TokenFile != "" || input.Clean(a.Getenv(fitz.EnvToken)) != "":
		return "the JWT"
	case strings.Contains(strings.ToLower(a.URL), "unix:"), strings.Contains(strings.ToLower(a.URL), "pipe://"):
		return "this user"
	case a.security.ClientCert != "" && a.URL != fitz.DefaultURL: // otherwise it is only for the admin interface
		return "the client certificate"
	}
	return ""
}

// withoutDefault are the paths that never assume the anonymous family. A mistake there would stop a whole tenant, or
// succeed and lock out nobody.
var withoutDefault = []string{
	settings.AdminPathFamilyFreeze, settings.AdminPathFamilyThaw, settings.AdminPathFamilyExport,
	settings.AdminPathFamilyImport, settings.AdminPathFamilyDrop,
	settings.AdminPathRevocationAdd, settings.AdminPathRevocationRemove,
}

// familyParameter returns the parameter in which a path needs a family, or the empty string.
func familyParameter(path string) string {
	for _, name := range settings.AdminPaths[path].Parameters {
		if name == "family" && path != settings.AdminPathSessions || name == "number" {
			return name
		}
	}
	return ""
}

// Family returns the tenant of the command's admin requests. The first call chooses it, and path
// decides whether the anonymous tenant may be the default.
func (k *AdminClient) Family(ctx context.Context, path string) (_ uint32, err error) {
	if a := k.app; a.Family == 0 {
		a.Family, err = k.chooseFamily(ctx, !slices.Contains(withoutDefault, path))
	}
	return k.app.Family, err
}

func (k *AdminClient) chooseFamily(ctx context.Context, hasDefault bool) (uint32, error) {
	a := k.app
	ofToken, err := k.tokenFamily(ctx)
	switch {
	case err != nil:
		return 0, err
	case a.identity() != "":
	case ofToken != 0:
		return ofToken, nil
	case hasDefault:
		return settings.AnonymousFamily, nil
	default:
		return 0, Usage("give --family: neither an admin token nor a JWT names a tenant")
	}
	if hasDefault && ofToken == 0 && k.hasOneFamily(ctx) { // so that a stale JWT is no obstacle
		return settings.AnonymousFamily, nil
	}
	client, err := a.dial(ctx)
	if err != nil {
		return 0, fmt.Errorf("give --family: the tenant of %s is unknown, because it gets no session: %w", a.identity(), err)
	}
	defer func() { _ = client.Close() }()
	family, err := k.sessionFamily(ctx, client)
	switch {
	case !errors.Is(err, errSessionUnseen):
		return family, err
	case ofToken != 0:
		return 0, a.disagreement(ofToken)
	}
	return 0, Usage("give --family: the tenant of %s is unknown, because %w", a.identity(), err)
}

func (a *App) disagreement(ofToken uint32) error {
	session := "an anonymous session"
	if a.identity() != "" {
		session = a.identity()
	}
	return Usage("the admin token is for tenant %d, but %s is for another tenant or broker; unset one of them, or give --family",
		ofToken, session)
}

// tokenFamily returns the only family of the admin token, or 0 if it is for all or there is none.
func (k *AdminClient) tokenFamily(ctx context.Context) (uint32, error) {
	if k.token == "" {
		return 0, nil
	}
	access, err := AdminObject[adminapi.PageAccess](ctx, k, settings.AdminPathPageAccess, nil)
	return access.Family, err
}

// hasOneFamily reports false if the broker does not tell.
func (k *AdminClient) hasOneFamily(ctx context.Context) bool {
	status, err := AdminObject[adminapi.Status](ctx, k, settings.AdminPathStatus, nil)
	return err == nil && len(status.Tenants) == 1
}

var errSessionUnseen = errors.New("the admin interface does not show its session, as when --url and --admin name different brokers, " +
	"or the admin token is for another tenant")

// sessionFamily looks a client's session up. An admin token for one family sees no session of another.
func (k *AdminClient) sessionFamily(ctx context.Context, client *fitz.Client) (uint32, error) {
	if k.app.identity() == "" {
		return settings.AnonymousFamily, nil
	}
	found, err := AdminObject[adminapi.SessionHoldings](ctx, k, settings.AdminPathSessionHoldings, url.Values{"id": {client.SessionID()}})
	if fitz.CodeOf(err) == "session.unknown" {
		return 0, errSessionUnseen
	}
	return found.Session.Family, err
}

// lookupTimeout limits how long a command that needs only a session waits for the admin interface.
const lookupTimeout = 5 * time.Second

// askBeside runs f with the admin interface, for a command that needs only a session.
func (a *App) askBeside(ctx context.Context, f func(context.Context, *AdminClient) error) error {
	if !a.Admin.addressed(a) { // most such commands have no --admin
		return Usage("the admin interface's address does not follow from --url or %s: set %s", fitz.EnvURL, fitz.EnvAdminURL)
	}
	k, err := a.Admin.NewClient(a)
	if err != nil {
		return err
	}
	defer k.Close()
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	return f(ctx, k)
}

// HasAdminToken reports whether a flag or a variable provides an admin token.
func (a *App) HasAdminToken() bool {
	return a.Admin.TokenFile != "" || input.Clean(a.Getenv(settings.SettingAdminToken.Env)) != ""
}

const notCompared = "the session's tenant is not compared with the admin token's"

// checkSession fails if a session is not in the family of --family, or else of the admin token. A session cannot
// choose its family, so stopping is the only way to honour them.
func (a *App) checkSession(ctx context.Context, client *fitz.Client) error {
	if a.Family != 0 {
		actual, err := a.lookUpSession(ctx, client)
		if err != nil {
			return Usage("--family: only the admin interface can tell the tenant of %s: %w", a.identity(), err)
		}
		if actual != a.Family {
			return Usage("--family is %d, but this command uses a session, which is in tenant %d; give a JWT of tenant %[1]d",
				a.Family, actual)
		}
		return nil
	}
	if !a.HasAdminToken() {
		return nil
	}
	if !a.Admin.addressed(a) { // as in a script that gives --admin to each admin command
		if a.Removes && a.identity() != "" {
			a.Note("%s: set %s", notCompared, fitz.EnvAdminURL)
		}
		return nil
	}
	var ofToken, actual uint32
	err := a.askBeside(ctx, func(ctx context.Context, k *AdminClient) (err error) {
		if ofToken, err = k.tokenFamily(ctx); ofToken != 0 {
			actual, err = k.sessionFamily(ctx, client)
		}
		return err
	})
	switch {
	case err != nil && !errors.Is(err, errSessionUnseen):
		a.adminFailed = true
		a.Note("%s: %v", notCompared, err) // other clients must work while the admin interface does not
	case actual != ofToken:
		return a.disagreement(ofToken)
	default:
		a.Family = actual
	}
	return nil
}

func (a *App) lookUpSession(ctx context.Context, client *fitz.Client) (family uint32, err error) {
	if a.identity() == "" {
		return settings.AnonymousFamily, nil
	}
	err = a.askBeside(ctx, func(ctx context.Context, k *AdminClient) (err error) {
		family, err = k.sessionFamily(ctx, client)
		return err
	})
	return family, err
}
