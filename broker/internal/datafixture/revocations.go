package main

import (
	"net/http"
	"net/url"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/settings"
)

func (f *facts) addRevocation(claim, value string, ends bool) {
	f.add("revoked %s %s ends %t", claim, show(value), ends)
}

// writeRevocations revokes a subject for ever and a token id for a day (format 7). It returns the
// facts.
func writeRevocations(s site) []string {
	c, out := &client{site: s, number: controlFamily}, facts{number: controlFamily}
	for _, query := range []url.Values{
		{"claim": {"sub"}, "value": {"größe ✓"}},
		{"claim": {"jti"}, "value": {"token/1"}, "seconds": {"86400"}},
	} {
		admin[adminapi.Revocation](c, http.MethodPost, settings.AdminPathRevocationAdd, query)
		out.addRevocation(query.Get("claim"), query.Get("value"), query.Has("seconds"))
	}
	return out.lines
}
