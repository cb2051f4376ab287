// Package envnames knows the environment variables that Fitz uses, so that a program can warn about a misspelt one.
package envnames

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/input"
)

// clients are read by the CLI and the SDKs. One environment often serves the broker too.
var clients = []string{
	"FITZ_URL", "FITZ_TOKEN", "FITZ_TOKEN_FILE", "FITZ_CA_FILE", "FITZ_SERVER_NAME", "FITZ_CLIENT_CERT",
	"FITZ_CLIENT_KEY", "FITZ_ADMIN_URL", "FITZ_BROKER_BINARY",
}

// unadvertised are accepted but never suggested.
var unadvertised = []string{
	// The CLI sets these for the commands that it runs.
	"FITZ_ROUTE", "FITZ_MESSAGE_ID", "FITZ_ATTEMPT", "FITZ_MAX_ATTEMPTS", "FITZ_ATTACHMENT", "FITZ_FENCING_TOKEN", "FITZ_OWNER_ID", "FITZ_BROKER_LIFETIME",
	"FITZ_GROUP", "FITZ_UNIQUE", "FITZ_PRIORITY",
	"FITZ_DUE", "FITZ_KEY",
	// The Helm chart sets these for its hook.
	"FITZ_CHART_TEMPLATE", "FITZ_CHART_MANUAL_RESTARTS",
	// Tasks, tools and tests use these.
	"FITZ_FAULT", "FITZ_FLEET_MEMBER", "FITZ_FUZZ_SECONDS", "FITZ_JOB_TEST_ROLE", "FITZ_LANGUAGES", "FITZ_LATENCY",
	"FITZ_PEERS_PINNED", "FITZ_REALTIME_WORKER", "FITZ_REQUESTS", "FITZ_SCHEDULES", "FITZ_SEED",
}

// HeaderPrefix starts the variables in which the CLI passes a job's headers to a command.
const HeaderPrefix = "FITZ_HEADER_"

// prefixes start those, and further names of tests.
var prefixes = []string{HeaderPrefix, "FITZ_TEST_", "FITZ_CONFORMANCE_"}

// serviceLink matches the variables, with their values, that Kubernetes sets in every pod for each Service of its
// namespace, such as fitz and fitz-admin. It is compiled at the first use, which most programs never reach.
var serviceLink = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^\w+_(SERVICE_HOST=|SERVICE_PORT(_\w+)?=\d+$|PORT=(tcp|udp|sctp)://|` +
		`PORT_\d+_(TCP|UDP|SCTP)(_PROTO|_PORT|_ADDR)?=)`)
})

// Warnings returns one line for each unknown FITZ_ variable that has a value. environ has the form of os.Environ. No
// value is shown, because it could be a secret.
func Warnings(environ []string) (warnings []string) {
	known := advertised()
	for _, entry := range environ {
		name, value, _ := strings.Cut(entry, "=")
		switch {
		case !strings.HasPrefix(name, settings.EnvPrefix), value == "":
		case slices.Contains(known, name), slices.Contains(unadvertised, name):
		case slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) }):
		case serviceLink().MatchString(entry):
		default:
			warnings = append(warnings, fmt.Sprintf("unknown variable %s is ignored%s", name, suggestion(name, known)))
		}
	}
	return warnings
}

// suggestion compares names without their common prefix, which would make all short names look alike.
func suggestion(name string, known []string) string {
	rests := make([]string, len(known))
	for i, full := range known {
		rests[i] = strings.TrimPrefix(full, settings.EnvPrefix)
	}
	if nearest := input.Nearest(strings.TrimPrefix(name, settings.EnvPrefix), rests); nearest != "" {
		return input.Suggestion(name, []string{settings.EnvPrefix + nearest})
	}
	return ""
}

func advertised() []string {
	names := slices.Clone(clients)
	for _, s := range settings.All {
		names = append(append(names, s.Env), s.Aliases...)
	}
	for _, l := range settings.Listeners {
		names = append(names, l.Env)
	}
	for _, a := range settings.Aliases {
		names = append(names, a.Name)
	}
	return names
}
