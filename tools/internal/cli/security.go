package cli

import (
	"os"

	"github.com/alecthomas/kong"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/input"
)

// security is how a command proves who it is and what it trusts.
type security struct {
	TokenFile  string `name:"token-file" env:"${env_token_file}" placeholder:"FILE" type:"file" completes:"files" help:"File that contains the JWT, read before every connection attempt and before the JWT expires. Alternatively, put the JWT in ${env_token}; a command then fails when it expires. No flag takes it, because other users can see command lines."`
	CAFile     string `name:"ca-file" env:"${env_ca_file}" placeholder:"FILE" type:"file" completes:"files" help:"PEM file of CA certificates to trust instead of the system's. TLS addresses start with fitzs://, tls://, wss:// and quic://."`
	ServerName string `name:"server-name" env:"${env_server_name}" placeholder:"NAME" help:"Name to verify in the broker's certificate, instead of the URL's host."`
	ClientCert string `name:"client-cert" env:"${env_client_cert}" placeholder:"FILE" type:"file" completes:"files" help:"PEM client certificate for mutual TLS."`
	ClientKey  string `name:"client-key" env:"${env_client_key}" placeholder:"FILE" type:"file" completes:"files" help:"PEM private key of the client certificate."`
}

// securityVars are the names that the help text needs.
func securityVars() kong.Vars {
	return kong.Vars{
		"env_token": fitz.EnvToken, "env_token_file": fitz.EnvTokenFile, "env_ca_file": fitz.EnvAuthorityFile, "env_server_name": fitz.EnvServerName,
		"env_client_cert": fitz.EnvClientCert, "env_client_key": fitz.EnvClientKey,
	}
}

// Options returns the client options for the JWT and TLS. A flag that cannot be honoured is invalid
// usage, so that no connection is made without it.
func (a *App) Options() ([]fitz.Option, error) {
	s := &a.security
	for _, flag := range []struct{ name, value string }{
		{"token-file", s.TokenFile}, {"ca-file", s.CAFile}, {"server-name", s.ServerName}, {"client-cert", s.ClientCert}, {"client-key", s.ClientKey},
	} {
		if flag.value == "" && a.Given[flag.name] {
			return nil, Usage("--%s is empty", flag.name)
		}
	}
	var options []fitz.Option
	token, err := a.tokenOption()
	if err != nil {
		return nil, err
	}
	if token != nil {
		options = append(options, token)
	}
	if s.CAFile != "" {
		options = append(options, fitz.WithCAFile(s.CAFile))
	}
	if s.ServerName != "" {
		options = append(options, fitz.WithServerName(s.ServerName))
	}
	switch {
	case s.ClientCert != "" && s.ClientKey != "":
		options = append(options, fitz.WithClientCertificate(s.ClientCert, s.ClientKey))
	case s.ClientCert != "":
		return nil, Usage("--client-cert needs --client-key")
	case s.ClientKey != "":
		return nil, Usage("--client-key needs --client-cert")
	}
	return options, nil
}

// tokenOption is where the token comes from, nil without one.
func (a *App) tokenOption() (fitz.Option, error) {
	file, token := a.security.TokenFile, input.Clean(a.Getenv(fitz.EnvToken))
	switch {
	case file == "" && token == "":
		return nil, nil
	case file == "":
		return fitz.WithToken(token), nil
	case token != "" && !a.Given["token-file"]:
		return nil, Usage("%s and %s are both set", fitz.EnvToken, fitz.EnvTokenFile)
	}
	f, err := os.Open(file) // one that is not there now is a mistake; later on it may be away for a moment
	if err != nil {
		return nil, Usage("--token-file: %w", err)
	}
	_ = f.Close() // nothing was read
	return fitz.WithTokenFile(file), nil
}

// TokenFile returns the name of the file that contains the JWT, or the empty string if there is none.
func (a *App) TokenFile() string { return a.security.TokenFile }
