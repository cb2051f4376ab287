package admin

import (
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/generated/go/settings"
)

// This file is the interface of fitzd dev. It asks for no token, so only what a browser says about
// a request keeps other pages out.

// Unlocked makes every request that of an admin, unless it comes from another web page than the console.
type Unlocked struct {
	// Hosts are the names, besides localhost, under which the listener may be reached.
	Hosts []string
}

// developer makes every request to an unlocked interface.
var developer = Holder{Name: "fitzd dev", Role: settings.AdminRoleAdmin}

// acceptsHost rules out a page that has pointed its own name at the broker (DNS rebinding). It does
// not compare the port, which a container or a tunnel changes.
func (u *Unlocked) acceptsHost(host string, anyAddress bool) bool {
	name := strings.ToLower((&url.URL{Host: host}).Hostname())
	ip, err := netip.ParseAddr(name)
	return name == "localhost" || slices.Contains(u.Hosts, name) || err == nil && (anyAddress || ip.Unmap().IsLoopback())
}

// acceptsPage reports whether a request comes from the console or from no page. Another page may
// only link to the console. Where a browser does not say who asks, the headers that this sets keep
// the response from that page.
func (u *Unlocked) acceptsPage(w http.ResponseWriter, r *http.Request) bool {
	w.Header().Set("Cross-Origin-Resource-Policy", "same-origin")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	site := r.Header.Get("Sec-Fetch-Site") // the requests of images, scripts and frames carry no Origin
	foreign := site == "cross-site" || site == "same-site"
	return sameOrigin(r) && (!foreign || r.URL.Path == settings.AdminPathPage)
}
