package admin

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/fitzwire/fitz/broker/audit"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// locating are the parameters that say what a request reads, besides its family. Its others, such as a
// key or a prefix, may be content.
var locating = []string{"route", "selector", "pattern", "id", "state"}

// record logs an event about a request. It shows only paths and parameters of the
// specification, because anything else may be a misplaced secret.
func (o Options) record(event audit.Event, r *http.Request, holder Holder, reason string) {
	if o.Audit == nil {
		return
	}
	who, name, shown := audit.Actor{Family: holder.Family, Admin: holder.Name, Remote: r.RemoteAddr}, "", url.Values{}
	path, known := settings.AdminPaths[r.URL.Path]
	tenant := cmp.Or(path.Tenant, "family")
	if known {
		name = r.URL.Path
		for parameter, values := range r.URL.Query() {
			if slices.Contains(path.Parameters, parameter) && (path.Changes || parameter == tenant || slices.Contains(locating, parameter)) {
				shown[parameter] = values
			}
		}
	}
	// The family and route get keys of their own, so that a long list of ids cannot push them out
	// of the line.
	route := shown.Get("route")
	shown.Del("route")
	if family, err := strconv.ParseUint(shown.Get(tenant), 10, 32); err == nil && reason == "" {
		who.Family = uint32(family)
		shown.Del(tenant)
	}
	effect := ""
	if event == audit.AdminChange {
		effect = path.Audit
	}
	o.Audit.Record(event, who, "role", holder.Role, "path", name, "route", route, "query", shown.Encode(), "id_count", countIDs(shown),
		"effect", effect, "reason", reason)
}

// recordUse logs a request that is about to be served, if it reads content or changes something.
func (o Options) recordUse(r *http.Request, path settings.AdminPath, holder Holder) {
	if path.Changes {
		o.record(audit.AdminChange, r, holder, "")
	} else if path.Audit != "" {
		o.record(audit.AdminRead, r, holder, "")
	}
}
