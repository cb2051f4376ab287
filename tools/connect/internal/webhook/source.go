package webhook

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/tools/connect/internal/fields"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

// bodyTimeout is how long a caller may take to send its body.
const bodyTimeout = 30 * time.Second

type sourceSpec struct{ kind.Options }

func readSource(_ *fields.Map, o kind.Options) kind.SourceSpec { return sourceSpec{o} }

func (sourceSpec) Claim() kind.Proof {
	return kind.Proof{
		Delivery: kind.AtLeastOnce, Duplicates: kind.Suppressed, Assumes: "the sender repeats a request until it gets 2xx",
	}
}

func (spec sourceSpec) Open(_ context.Context, e *kind.Endpoint) (kind.Source, error) {
	s := &source{
		sourceSpec: spec, settings: e.Extra.(*settings), endpoint: e, closed: make(chan struct{}),
		slots: make(chan struct{}, spec.InFlight), messages: make(chan kind.Message, spec.InFlight),
	}
	if s.listen == "" {
		return nil, errors.New("the endpoint has no listen address, so it cannot be a source")
	}
	var err error
	if s.listener, err = attach(s); err != nil {
		return nil, err
	}
	return s, nil
}

// source holds each request open until its message is acknowledged.
type source struct {
	sourceSpec
	*settings
	endpoint *kind.Endpoint
	listener *listener
	slots    chan struct{} // one for each body in memory
	messages chan kind.Message
	waiting  atomic.Int64
	closed   chan struct{}
}

func (s *source) Proof() kind.Proof { return s.Claim() }

func (s *source) Receive(ctx context.Context, limit int) ([]kind.Message, error) {
	return kind.Gather(ctx, s.messages, nil, limit)
}

func (s *source) Ack(_ context.Context, batch []kind.Message) error {
	for _, m := range batch {
		close(m.Token.(chan struct{}))
		<-s.slots
	}
	return nil
}

// Lag returns the requests that wait for their answer.
func (s *source) Lag(context.Context) (int64, error) { return s.waiting.Load(), nil }

func (s *source) Close() error {
	close(s.closed)
	s.listener.detach(s)
	return nil
}

func (s *source) serve(w http.ResponseWriter, r *http.Request) {
	if !s.admit(w, r) {
		return
	}
	s.waiting.Add(1)
	defer s.waiting.Add(-1)
	select {
	case s.slots <- struct{}{}:
	case <-s.closed:
		unavailable(w, "the connector has stopped")
		return
	case <-time.After(bodyTimeout):
		unavailable(w, "too many messages are in flight")
		return
	}
	m, ok := s.read(w, r)
	if !ok {
		<-s.slots
		return
	}
	stored := make(chan struct{})
	m.Token = stored
	s.messages <- m
	select {
	case <-stored:
	case <-s.closed:
	}
	select {
	case <-stored:
	default:
		unavailable(w, "the message may not be stored: send it again")
		return
	}
	if m.Problem != nil {
		http.Error(w, m.Problem.Error(), http.StatusRequestEntityTooLarge)
		return
	}
	w.WriteHeader(http.StatusAccepted)
}

// admit checks everything that needs no body, and answers a request that it rejects.
func (s *source) admit(w http.ResponseWriter, r *http.Request) bool {
	switch {
	case !s.authorized(r):
		s.deny(w)
	case r.Method != http.MethodPost:
		w.Header().Set("Allow", http.MethodPost)
		http.Error(w, "only POST is accepted", http.StatusMethodNotAllowed)
	case s.Suppress && r.Header.Get(s.keyHeader) == "":
		http.Error(w, "the header "+s.keyHeader+" is required", http.StatusBadRequest)
	default:
		return true
	}
	return false
}

func (s *source) authorized(r *http.Request) bool {
	if s.hmacSecret != "" && r.Header.Get(s.signatureHeader) == "" {
		return false
	}
	if s.token != "" {
		scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
		return strings.EqualFold(scheme, "Bearer") && same(token, s.token)
	}
	if s.endpoint.Password != "" {
		username, password, _ := r.BasicAuth()
		return same(username+":"+password, s.endpoint.Username+":"+s.endpoint.Password)
	}
	return true // read checks the signature
}

func (s *source) deny(w http.ResponseWriter) {
	if s.endpoint.Password != "" {
		w.Header().Set("WWW-Authenticate", `Basic realm="fitz-connect"`)
	} else if s.token != "" {
		w.Header().Set("WWW-Authenticate", "Bearer")
	}
	http.Error(w, "the credentials or the signature are missing or wrong", http.StatusUnauthorized)
}

// same compares in a time that reveals neither the content nor the length of a secret.
func same(given, secret string) bool {
	a, b := sha256.Sum256([]byte(given)), sha256.Sum256([]byte(secret))
	return subtle.ConstantTimeCompare(a[:], b[:]) == 1
}

// read returns the message of a request, or answers the request.
func (s *source) read(w http.ResponseWriter, r *http.Request) (m kind.Message, ok bool) {
	_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(bodyTimeout)) // net/http's writers support it
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, int64(s.MessageBytes)))
	m = kind.Message{Topic: s.path, Body: body, ID: r.Header.Get(s.keyHeader), SenderKey: true}
	if tooLarge := (*http.MaxBytesError)(nil); errors.As(err, &tooLarge) {
		m.Problem = fmt.Errorf("too large: the body exceeds message_bytes (%d), and is cut there", s.MessageBytes)
	} else if err != nil {
		http.Error(w, "the body is incomplete", http.StatusRequestTimeout)
		return m, false
	}
	switch {
	case s.hmacSecret != "" && m.Problem != nil: // its signature cannot be checked, so nothing of it is stored
		http.Error(w, "the body exceeds message_bytes", http.StatusRequestEntityTooLarge)
		return m, false
	case s.hmacSecret != "" && !same(strings.ToLower(r.Header.Get(s.signatureHeader)), s.sign(body)):
		s.deny(w)
		return m, false
	}
	if s.Envelope {
		m.Headers = map[string]string{}
		for name, values := range r.Header {
			if !s.reserved(name) {
				m.Headers[name] = strings.Join(values, ", ")
			}
		}
	}
	return m, true
}
