package input

import (
	"net/netip"
	"net/url"
	"strings"
)

// URL completes an address that has no scheme, such as localhost:4191, :4191 or 10.0.0.5. scheme chooses it from the
// address's port and path, either of which can be empty. Anything else is only cleaned, for the caller to parse: a bare
// word could be a misplaced secret, which must not reach a DNS server.
func URL(text string, scheme func(port, path string) string) string {
	text = Clean(text)
	if strings.Contains(text, "://") {
		return text
	}
	u, err := url.Parse("//" + text)
	if err != nil || u.User != nil {
		return text
	}
	_, notIP := netip.ParseAddr(u.Hostname())
	switch {
	case u.Port() == "" && notIP != nil && !strings.EqualFold(u.Hostname(), "localhost"):
		return text
	case u.Hostname() == "":
		text = "localhost" + text
	}
	return scheme(u.Port(), strings.TrimSuffix(u.Path, "/")) + "://" + text
}
