package main

import (
	"net/http"
	"net/url"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// readRevocations returns their facts, which are none before format 7.
func readRevocations(s site) []string {
	c, out := &client{site: s, number: controlFamily}, facts{number: controlFamily}
	for _, r := range admin[adminapi.Revocations](c, http.MethodGet, settings.AdminPathRevocations, url.Values{}).Revocations {
		out.addRevocation(r.Claim, r.Value, r.EndsAt != "")
	}
	return out.lines
}
