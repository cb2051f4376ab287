package admin

import (
	"net/http"

	"github.com/fitzwire/fitz/broker/page"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// Page is what the interface needs for the sessions of the live page.
type Page struct {
	Access func(Holder) adminapi.PageAccess
	// Upgrade makes a session of a request whose host, origin and admin token were checked. It returns an error, without having answered,
	// when the broker gives it none. valid reports whether the admin token still has that holder.
	Upgrade func(w http.ResponseWriter, r *http.Request, holder Holder, valid func() bool) error
}

// contentPolicy lets the page run its own script and talk to its own origin, and nothing else.
const contentPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

func (o Options) livePages() map[string]http.Handler {
	access := func(r *http.Request) (any, error) { return o.Access(holderOf(r)), nil }
	return map[string]http.Handler{
		settings.AdminPathPage:        file{"text/html", page.Document},
		settings.AdminPathPageScript:  file{"text/javascript", page.Script},
		settings.AdminPathPageStyle:   file{"text/css", page.Style},
		settings.AdminPathPageIcon:    file{"image/svg+xml", page.Icon},
		settings.AdminPathPageAccess:  endpoint(access),
		settings.AdminPathPageSession: http.HandlerFunc(o.pageSession),
	}
}

// file is a file of the page.
type file struct {
	media   string
	content []byte
}

func (f file) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	h := w.Header()
	h.Set("Content-Type", f.media+"; charset=utf-8")
	h.Set("Content-Security-Policy", contentPolicy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cache-Control", "no-store") // the next broker at this address may be of another version
	_, _ = w.Write(f.content)          // the client may be gone
}

func (o Options) pageSession(w http.ResponseWriter, r *http.Request) {
	if _, offered := offeredToken(r); offered {
		w.Header().Set(protocolHeader, tokenProtocol) // a browser gives up when none is chosen
	}
	holder, token := holderOf(r), shownToken(r)
	valid := func() bool { return holder == Holder{} || o.Unlocked != nil || o.holderOfToken(token) == holder }
	if err := o.Upgrade(w, r, holder, valid); err != nil {
		refuse(w, http.StatusServiceUnavailable, "session.unavailable", "", err.Error())
	}
}

// sameOrigin reports whether a request comes from a page of the host that it names, or from no page (W-24). Both schemes count, because a
// proxy may speak TLS in front of the listener.
func sameOrigin(r *http.Request) bool {
	origins := r.Header.Values("Origin")
	return len(origins) == 0 || len(origins) == 1 && (origins[0] == "http://"+r.Host || origins[0] == "https://"+r.Host)
}
