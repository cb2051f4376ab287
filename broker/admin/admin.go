// Package admin serves health, metrics, listings, the live page, backups and the changes of operators over HTTP, for people and tools on the same machine.
package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fitzwire/fitz/broker/audit"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/admindispatch"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/plainjson"
)

// Lister calls yield for every item of the family that the selector selects, until yield returns false.
type Lister[T any] func(ctx context.Context, family uint32, selector pattern.Selector, yield func(T) bool) error

// Options are what the handler needs.
type Options struct {
	// Ready reports whether new sessions are taken.
	Ready         func() bool
	Metrics       prometheus.Gatherer
	Inventory     Lister[adminapi.Lease]
	Subscriptions Lister[adminapi.NoticeSubscription]
	Workers       Lister[adminapi.RPCWorker]
	// Queue serves the paths below /v1/queues.
	Queue admindispatch.QueueHandler
	Data
	Page
	Console
	Cluster     Cluster
	Revocations Revocations
	Families    Families
	// Log gets the changes, the backups and the names of invalid metrics.
	Log *slog.Logger
	// Status looks at the broker.
	Status func() adminapi.Status
	// Refused, when not nil, gets the reason when a request is refused before its path was looked at.
	Refused func(reason string)
	// Port is the port that the listener is bound to; requests for another one are refused.
	Port uint16
	// Token returns the bearer token of Root, and Named the others. Every request but those for
	// health must carry one, unless both are nil.
	Token func() string
	Named func() NamedTokens
	// Audit gets rejections, reads of content and changes. It may be nil.
	Audit *audit.Log
	// OpenReads lets requests without a token have every path that is not guarded. It has no effect with AnyHost.
	OpenReads bool
	// HideTenants is for an interface without tokens. It serves only what shows nothing of any tenant.
	HideTenants bool
	// AnyHost means that the listener can be reached from other machines, under names that it does
	// not know. It needs tokens.
	AnyHost bool
	// Unlocked is nil except in fitzd dev, which has no tokens.
	Unlocked *Unlocked
	// Forwarded means that every request comes through Forwarding on some node, which has checked its Host header.
	Forwarded bool

	probes map[string]http.Handler // of a cluster's node; they replace the broker's
}

// Handler returns the admin interface. Requests whose Host header is not a loopback name or address with the bound port are
// refused, so that a web page cannot reach it through a name that it controls (DNS rebinding). Where any host is accepted it is the
// token that such a page does not have.
func Handler(o Options) http.Handler {
	pages := o.pages()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r = o.admit(w, r)
		if r == nil {
			return
		}
		page, path := pages[r.URL.Path], settings.AdminPaths[r.URL.Path]
		if path.Guarded {
			w.Header().Set("Cache-Control", "no-store")
		}
		switch {
		case page == nil: // a multiplexer would answer it, and the next one, in words of its own
			refuse(w, http.StatusNotFound, "path.unknown", "", "no such path; try /v1/status")
		case path.Changes && r.Method != http.MethodPost:
			w.Header().Set("Allow", "POST")
			refuse(w, http.StatusMethodNotAllowed, "method.invalid", "", "this path changes data: the method must be POST")
		case !path.Changes && r.Method != http.MethodGet && r.Method != http.MethodHead:
			w.Header().Set("Allow", "GET, HEAD")
			refuse(w, http.StatusMethodNotAllowed, "method.invalid", "", "this path is read-only: the method must be GET or HEAD")
		default:
			if path.Changes && !slices.Contains(contentPaths, r.URL.Path) {
				if err := moveIDsToQuery(w, r); err != nil {
					refuseError(w, err)
					return
				}
			}
			o.recordUse(r, path, holderOf(r))
			o.Families.serve(page, w, r)
		}
	})
}

// admit checks a request's host, origin, token and role. It returns the request as its holder may
// make it, or answers and returns nil.
func (o Options) admit(w http.ResponseWriter, r *http.Request) *http.Request {
	path, known := settings.AdminPaths[r.URL.Path]
	if !o.acceptsHost(r) {
		o.refused(audit.AdminRejected, r, Holder{}, RefusedHost)
		refuse(w, http.StatusForbidden, "host.invalid", "", "the Host header must name this machine")
		return nil
	}
	if (path.Changes || r.URL.Path == settings.AdminPathPageSession) && !sameOrigin(r) ||
		o.Unlocked != nil && !o.Unlocked.acceptsPage(w, r) {
		o.refused(audit.AdminRejected, r, Holder{}, RefusedOrigin)
		refuse(w, http.StatusForbidden, "origin.invalid", "", "the Origin header must be that of the live page")
		return nil
	}
	holder, problem := o.checkToken(r, path)
	code := "token.invalid"
	if problem == "" && o.hides(r.URL.Path) {
		code, problem = "token.unconfigured", tenantsHidden
	}
	if problem != "" {
		o.refused(audit.AdminRejected, r, holder, RefusedToken)
		w.Header().Set("WWW-Authenticate", `Bearer realm="fitz admin"`)
		refuse(w, http.StatusUnauthorized, code, "", problem)
		return nil
	}
	if !known {
		return r.WithContext(context.WithValue(r.Context(), holderKey{}, holder))
	}
	confined, denial := holder.confine(r, path)
	if denial != "" {
		o.refused(audit.AdminDenied, r, holder, RefusedRole)
		refuse(w, http.StatusForbidden, "token.forbidden", "", denial)
	}
	return confined
}

func (o Options) refused(event audit.Event, r *http.Request, holder Holder, reason string) {
	if o.Refused != nil {
		o.Refused(reason)
	}
	o.record(event, r, holder, reason)
}

// Reasons for which a request is refused before its path is looked at.
const (
	RefusedHost   = "host"
	RefusedOrigin = "origin"
	RefusedToken  = "token"
	RefusedRole   = "role" // or family
)

// pages are what the interface serves, by path. spec/admin.yaml describes them.
func (o Options) pages() map[string]http.Handler {
	pages := map[string]http.Handler{
		settings.AdminPathMetrics:             o.metricsPage(),
		settings.AdminPathStatus:              endpoint(func(*http.Request) (any, error) { return o.Status(), nil }),
		settings.AdminPathLeases:              inventory("leases", "selector", &route.Lease, o.Inventory),
		settings.AdminPathNoticeSubscriptions: inventory("subscriptions", "pattern", &route.Notice, o.Subscriptions),
		settings.AdminPathRPCWorkers:          inventory("workers", "pattern", &route.RPC, o.Workers),
	}
	maps.Copy(pages, Probes(o.state))
	maps.Copy(pages, o.probes)
	maps.Copy(pages, o.dataPages())
	maps.Copy(pages, o.queuePages())
	maps.Copy(pages, o.clusterPages())
	maps.Copy(pages, o.consolePages())
	maps.Copy(pages, o.Revocations.pages())
	maps.Copy(pages, o.familyPages())
	maps.Copy(pages, o.livePages())
	return pages
}

// Paths returns the paths that the interface serves, in no order.
func Paths() []string {
	return slices.Collect(maps.Keys(Options{Metrics: prometheus.NewRegistry()}.pages()))
}

func answer(w http.ResponseWriter, status int, text string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.WriteHeader(status)
	_, _ = fmt.Fprintln(w, text) // the client may be gone
}

func (o Options) acceptsHost(r *http.Request) bool {
	if o.Unlocked != nil {
		return o.Unlocked.acceptsHost(r.Host, o.AnyHost)
	}
	return o.Forwarded || o.AnyHost && o.hasTokens() || local(r.Host, o.Port)
}

// local reports whether a Host header names a loopback name or address with that port.
func local(host string, port uint16) bool {
	name, number, err := net.SplitHostPort(host)
	if err != nil {
		name, number = strings.Trim(host, "[]"), "80"
	}
	if number != strconv.Itoa(int(port)) {
		return false
	}
	if strings.EqualFold(name, "localhost") {
		return true
	}
	ip, err := netip.ParseAddr(name)
	return err == nil && ip.Unmap().IsLoopback()
}

// endpoint serves a path that answers with one JSON value, or with an error as refuseError does.
type endpoint func(*http.Request) (any, error)

func (e endpoint) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := e(r)
	answerResult(w, body, err)
}

// slowEndpoint is an endpoint that uses the store, which may take longer than the server allows a
// request.
type slowEndpoint endpoint

func (e slowEndpoint) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := e(r)
	extendWrite(w)
	answerResult(w, body, err)
}

func answerResult(w http.ResponseWriter, body any, err error) {
	if err != nil {
		refuseError(w, err)
		return
	}
	answerJSON(w, http.StatusOK, body)
}

// rejection is an error with the status and code of its answer.
type rejection struct {
	status int
	code   string
	error
}

// storageUnavailable is the code of what the store does not take.
const storageUnavailable = "storage.unavailable"

// refuseError answers with an error. One that is not a rejection is the store's.
func refuseError(w http.ResponseWriter, err error) {
	switch r, rejected := errors.AsType[*rejection](err); {
	case rejected:
		reason := ""
		if malformed, is := errors.AsType[*pattern.Error](r.error); is {
			reason = malformed.Reason.String()
		}
		refuse(w, r.status, r.code, reason, r.Error())
	case store.IsCorruption(err):
		refuse(w, http.StatusServiceUnavailable, "storage.corrupt", "", err.Error())
	default:
		refuse(w, http.StatusServiceUnavailable, storageUnavailable, "", err.Error())
	}
}

func refuse(w http.ResponseWriter, status int, code, reason, message string) {
	answerJSON(w, status, adminapi.Failure{Error: adminapi.FailureDetail{Code: code, Reason: reason, Message: message}})
}

func answerJSON(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	text, _ := json.Marshal(body) // of types that always can be
	text = append(plainjson.Escape(text), '\n')
	w.Header().Set("Content-Length", strconv.Itoa(len(text))) // so that it is complete before its handler returns
	w.WriteHeader(status)
	_, _ = w.Write(text) // the client may be gone
}
