package main

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// commandConnectionHelp is the part of a help text that says how a command finds the broker.
const commandConnectionHelp = `The command gets --url as FITZ_URL, and likewise --token-file and the TLS flags as their variables, so that it reaches
the same broker and tenant.`

// commandEnviron returns the environment of a command, with the connection flags of the command line as their variables.
// It names files, and never has their content. The address does not pass alone, because the command would then present
// the environment's JWT to a broker for which fitz was given another.
func (a *app) commandEnviron() ([]string, error) {
	s, environ := &a.security, slices.Clone(a.environ)
	for _, flag := range []struct {
		name, variable, value string
		isFile                bool
	}{
		{"url", fitz.EnvURL, a.url, false},
		{"server-name", fitz.EnvServerName, s.ServerName, false},
		{"token-file", fitz.EnvTokenFile, s.TokenFile, true},
		{"ca-file", fitz.EnvAuthorityFile, s.CAFile, true},
		{"client-cert", fitz.EnvClientCert, s.ClientCert, true},
		{"client-key", fitz.EnvClientKey, s.ClientKey, true},
	} {
		if !s.given[flag.name] {
			continue
		}
		if flag.isFile { // the command may change its directory
			var err error
			if flag.value, err = filepath.Abs(flag.value); err != nil {
				return nil, usage("--%s: %w", flag.name, err)
			}
		}
		environ = append(withoutVariable(environ, flag.variable), flag.variable+"="+flag.value)
	}
	if s.given["token-file"] { // clients reject the two variables together
		environ = withoutVariable(environ, fitz.EnvToken)
	}
	return environ, nil
}

func withoutVariable(environ []string, name string) []string {
	return slices.DeleteFunc(environ, func(entry string) bool { return strings.HasPrefix(entry, name+"=") })
}
