package admin

import (
	"net/http"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// Probes returns the handlers of the liveness, readiness and startup probes, by path. state returns
// the broker's state as /v1/status names it. The WebSocket listeners serve these too.
func Probes(state func() string) map[string]http.Handler {
	alive := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { answer(w, http.StatusOK, "ok") })
	return map[string]http.Handler{
		settings.AdminPathHealthz: alive,
		settings.AdminPathLivez:   alive,
		settings.AdminPathReadyz: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if now := state(); now != adminapi.StatusStateReady {
				answer(w, http.StatusServiceUnavailable, now)
				return
			}
			answer(w, http.StatusOK, "ready")
		}),
		settings.AdminPathStartupz: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if now := state(); now == adminapi.StatusStateStarting {
				answer(w, http.StatusServiceUnavailable, now)
				return
			}
			answer(w, http.StatusOK, "started")
		}),
	}
}

// state returns the broker's state, without collecting the whole status while it is ready.
func (o Options) state() string {
	if o.Ready() {
		return adminapi.StatusStateReady
	}
	return o.Status().State
}
