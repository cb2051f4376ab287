package main

import (
	"encoding/json"
	"net/http"
	"net/url"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// readFrozen returns the facts of the frozen family, which are none before format 9. fitzd check reads its rows.
func readFrozen(s site) []string {
	var status adminapi.Status
	check(json.Unmarshal(must(s.request(http.MethodGet, settings.AdminPathStatus, url.Values{})), &status))
	out := facts{number: frozenFamily}
	if t := status.Tenants[frozenFamily-1]; t.Frozen && t.DataID != 0 && t.StorageBytes > 0 {
		out.add(frozenFact)
	}
	return out.lines
}
