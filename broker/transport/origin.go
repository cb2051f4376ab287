package transport

import (
	"net/netip"
	"net/url"
)

// LoopbackOrigins, in a list of configured origins, stands for every page that this machine serves
// at localhost or a loopback address. NormalizeOrigin never returns it, so only fitzd dev has it (W-24).
const LoopbackOrigins = "http(s)://localhost:*"

// isLoopbackOrigin goes by the origin's text alone: anyone can point a name at 127.0.0.1.
func isLoopbackOrigin(origin string) bool {
	u, err := url.Parse(origin)
	if err != nil || origin != "http://"+u.Host && origin != "https://"+u.Host {
		return false
	}
	ip, err := netip.ParseAddr(u.Hostname())
	return u.Hostname() == "localhost" || err == nil && ip.IsLoopback()
}
