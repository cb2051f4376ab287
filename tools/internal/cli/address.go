package cli

import (
	"cmp"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/internal/input"
)

// brokerURL completes the address of --url as the SDK does. An invalid one stays as it is, so that only a command that
// connects fails.
func (s *security) brokerURL(text string) string {
	text = cmp.Or(sdk.CleanAddress(text), fitz.DefaultURL) // an empty variable counts as not set
	urls, _ := sdk.CompleteAddress(text, s.usesTLS())
	return cmp.Or(urls, text)
}

// adminURL completes the address of --admin.
func (s *security) adminURL(text string) string {
	scheme := "http"
	if s.usesTLS() {
		scheme = "https"
	}
	return cmp.Or(input.URL(text, func(_, _ string) string { return scheme }), defaultAdminURL)
}

// usesTLS reports whether any TLS flag is set. An address without a scheme then means TLS, so that a token is not sent
// in clear text.
func (s *security) usesTLS() bool { return s.CAFile != "" || s.ServerName != "" || s.ClientCert != "" }
