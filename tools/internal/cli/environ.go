package cli

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// CommandEnviron returns the environment of a child program. The connection flags of the command
// line become their variables, which name files and never contain a file's content. All of them are
// passed on together: with the address alone, the program would present the environment's JWT to a
// broker for which fitz was given another.
func (a *App) CommandEnviron() ([]string, error) {
	s, environ := &a.security, slices.Clone(a.Environ)
	for _, flag := range []struct {
		name, variable, value string
		isFile                bool
	}{
		{"url", fitz.EnvURL, a.URL, false},
		{"server-name", fitz.EnvServerName, s.ServerName, false},
		{"token-file", fitz.EnvTokenFile, s.TokenFile, true},
		{"ca-file", fitz.EnvAuthorityFile, s.CAFile, true},
		{"client-cert", fitz.EnvClientCert, s.ClientCert, true},
		{"client-key", fitz.EnvClientKey, s.ClientKey, true},
	} {
		if !a.Given[flag.name] {
			continue
		}
		if flag.isFile { // the command may change its directory
			var err error
			if flag.value, err = filepath.Abs(flag.value); err != nil {
				return nil, Usage("--%s: %w", flag.name, err)
			}
		}
		environ = append(withoutVariable(environ, flag.variable), flag.variable+"="+flag.value)
	}
	if a.Given["token-file"] { // clients reject the two variables together
		environ = withoutVariable(environ, fitz.EnvToken)
	}
	return environ, nil
}

func withoutVariable(environ []string, name string) []string {
	return slices.DeleteFunc(environ, func(entry string) bool { return strings.HasPrefix(entry, name+"=") })
}
