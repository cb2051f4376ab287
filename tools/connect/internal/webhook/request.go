package webhook

import (
	"cmp"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

// rejection is the answer to a request that is not stored. Its cause quotes nothing of the request.
type rejection struct {
	status int
	cause  string
}

// serve answers one request.
func (p *port) serve(w http.ResponseWriter, r *http.Request, c *caller) {
	p.count(1)
	defer p.count(-1)
	rejected := p.store(w, r, c)
	if rejected == nil {
		return
	}
	if !c.isClosed() { // an eviction is counted where it happens
		p.rejected(fmt.Sprintf("%d, %s", rejected.status, rejected.cause), r.RemoteAddr)
	}
	switch rejected.status {
	case http.StatusUnauthorized:
		p.deny(w)
	case http.StatusServiceUnavailable:
		unavailable(w, rejected.cause)
	default:
		http.Error(w, rejected.cause, rejected.status)
	}
}

// store checks a request, waits until its message is stored and answers it, unless it returns a rejection.
func (p *port) store(w http.ResponseWriter, r *http.Request, c *caller) *rejection {
	if p.scheme == slack && r.Header.Get(p.signatureHeader) == "" && isCertificateCheck(r) {
		return nil
	}
	if rejected := p.admit(w, r); rejected != nil {
		return rejected
	}
	s := &share{caller: c}
	s.since.Store(int64(clock.Never))
	m, rejected := p.read(w, r, s)
	if rejected != nil || p.scheme == slack && answerChallenge(w, m.Body) {
		p.memory.release(s)
		return rejected
	}
	c.hold()
	defer c.progress()
	switch {
	case !p.hold(m, s):
		return &rejection{http.StatusServiceUnavailable, "the message may not be stored: send it again"}
	case m.Problem != nil: // it counts as a dead letter
		http.Error(w, m.Problem.Error(), http.StatusRequestEntityTooLarge)
	default:
		w.WriteHeader(cmp.Or(p.scheme.stored, http.StatusAccepted))
	}
	return nil
}

// admit checks everything that needs no body.
func (p *port) admit(w http.ResponseWriter, r *http.Request) *rejection {
	switch {
	case p.hmacSecret != "" && r.Header.Get(p.signatureHeader) == "":
		return &rejection{http.StatusUnauthorized, "the header " + p.signatureHeader + " is missing"}
	case !p.endpoint.Try(func(e *kind.Endpoint) bool { return authorized(r, e) }):
		return &rejection{http.StatusUnauthorized, "the token or the password is missing or wrong"}
	case r.Method != http.MethodPost:
		w.Header().Set("Allow", http.MethodPost)
		return &rejection{http.StatusMethodNotAllowed, "only POST is accepted"}
	case p.Suppress && p.bodyKey == nil && r.Header.Get(p.keyHeader) == "":
		return &rejection{http.StatusBadRequest, "the header " + p.keyHeader + " is required"}
	}
	return nil
}

func authorized(r *http.Request, e *kind.Endpoint) bool {
	own := e.Extra.(*settings)
	if own.token != "" {
		scheme, given, _ := strings.Cut(r.Header.Get("Authorization"), " ")
		return strings.EqualFold(scheme, "Bearer") && (same(given, own.token) || own.second.token != "" && same(given, own.second.token))
	}
	if e.Password != "" {
		username, password, _ := r.BasicAuth()
		is := func(secret string) bool { return secret != "" && same(username+":"+password, e.Username+":"+secret) }
		return is(e.Password) || is(own.second.password)
	}
	return true // read checks the signature
}

// deny answers 401. It does not tell a stranger which check has failed.
func (p *port) deny(w http.ResponseWriter) {
	if p.endpoint.Password != "" {
		w.Header().Set("WWW-Authenticate", `Basic realm="fitz-connect"`)
	} else if p.token != "" {
		w.Header().Set("WWW-Authenticate", "Bearer")
	}
	http.Error(w, "the credentials or the signature are missing or wrong", http.StatusUnauthorized)
}

// same compares in a time that reveals neither the content nor the length of a secret.
func same(given, secret string) bool {
	a, b := sha256.Sum256([]byte(given)), sha256.Sum256([]byte(secret))
	return subtle.ConstantTimeCompare(a[:], b[:]) == 1
}

// read returns the message of a request, whose body is in the memory of s.
func (p *port) read(w http.ResponseWriter, r *http.Request, s *share) (m kind.Message, _ *rejection) {
	arrived := p.clock.Wall()
	body, err := p.readBody(w, r, s)
	m = kind.Message{
		Topic: p.path, Query: withoutReserved(r.URL.RawQuery, nil), Body: body, ID: r.Header.Get(p.keyHeader), SenderKey: true,
	}
	_, tooLarge := errors.AsType[*http.MaxBytesError](err)
	switch {
	case tooLarge && p.hmacSecret != "": // its signature cannot be checked, so nothing of it is stored
		return m, &rejection{http.StatusRequestEntityTooLarge, "the body exceeds message_bytes"}
	case tooLarge:
		m.Problem = fmt.Errorf("too large: the body exceeds message_bytes (%d), and is cut there", p.MessageBytes)
	case errors.Is(err, errNoMemory):
		return m, &rejection{http.StatusServiceUnavailable, err.Error()}
	case err != nil:
		return m, &rejection{http.StatusRequestTimeout, "the body is incomplete"}
	}
	verified := func(e *kind.Endpoint) bool {
		err = e.Extra.(*settings).verify(r.Header, body, arrived)
		return err == nil
	}
	if p.hmacSecret != "" && !p.endpoint.Try(verified) {
		return m, &rejection{http.StatusUnauthorized, err.Error()}
	}
	if p.bodyKey != nil {
		m.ID = p.bodyKey(r.Header, body)
	}
	if p.Suppress && m.ID == "" {
		return m, &rejection{http.StatusBadRequest, "the body has no event id"}
	}
	if p.Envelope || m.Problem != nil {
		m.Headers = map[string]string{}
		for name, values := range r.Header {
			if !p.reserved(name) {
				m.Headers[name] = strings.Join(values, ", ")
			}
		}
	}
	return m, nil
}
