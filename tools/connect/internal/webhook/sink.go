package webhook

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/net/http/httpguts"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/tools/connect/internal/fields"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

// answerBytesMax is how much of an answer is read, so that its connection can be used again.
const answerBytesMax = 64 << 10

type sinkSpec struct {
	kind.Options
	contentType string
	timeout     time.Duration
	passQuery   bool
	result      bool // the answer becomes the job's result
	clock       clock.Clock
}

func readSink(f *fields.Map, o kind.Options) kind.SinkSpec {
	spec := sinkSpec{
		Options: o, contentType: f.String("content_type", "application/octet-stream"),
		timeout: f.Duration("timeout", 15*time.Second, time.Second, kind.PatienceMax), passQuery: f.Bool("pass_query", false),
		result: f.Bool("result", false), clock: clock.System(),
	}
	if spec.passQuery && !o.Envelope {
		f.Fail("pass_query", "only an envelope has a query string: add convert: envelope")
	}
	if _, _, err := mime.ParseMediaType(spec.contentType); err != nil || !httpguts.ValidHeaderFieldValue(spec.contentType) {
		f.Fail("content_type", "expected a media type such as application/json")
	}
	return spec
}

func (sinkSpec) Claim() kind.Proof {
	return kind.Proof{
		Delivery: kind.AtLeastOnce, Level: kind.Accepted,
		WhyLevel:      "a 2xx answer does not say that the receiver has stored the message",
		WhyDuplicates: "it passes an idempotency key, but cannot know that the receiver uses it",
	}
}

// Open does not connect, because HTTP has no request that every receiver would ignore.
func (spec sinkSpec) Open(_ context.Context, e *kind.Endpoint) (kind.Sink, error) {
	if e.URL == "" {
		return nil, errors.New("the endpoint has no url, so it cannot be a sink")
	}
	if spec.result && !e.Extra.(*settings).allowResult && cmp.Or(secretsOf(e)...) != "" {
		return nil, kind.Deny(errors.New("an answer could repeat the endpoint's secret, so result needs allow_result in the runner's file"))
	}
	return &sink{sinkSpec: spec, endpoint: e}, nil
}

type sink struct {
	sinkSpec
	endpoint *kind.Endpoint

	mu      sync.Mutex
	version *kind.Endpoint // of the client
	client  *http.Client
}

// latest returns the endpoint with its latest secrets, and a client with its certificates.
func (s *sink) latest() (*kind.Endpoint, *http.Client) {
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.endpoint.Latest()
	if e == s.version {
		return e, s.client
	}
	if s.client != nil {
		s.client.CloseIdleConnections()
	}
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.TLSClientConfig, transport.DisableCompression = e.TLS.Clone(), true
	transport.MaxIdleConns, transport.MaxIdleConnsPerHost = s.InFlight, s.InFlight
	transport.MaxResponseHeaderBytes = answerBytesMax
	s.version, s.client = e, &http.Client{
		Transport: transport, Timeout: s.timeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	return e, s.client
}

func (s *sink) Proof() kind.Proof { return s.Claim() }

// Life never ends, because each request has a connection of its own.
func (s *sink) Life() context.Context { return context.Background() }

// OrderKey orders only related messages, because a request keeps its place only by waiting for the previous answer.
func (s *sink) OrderKey(m kind.Message) string { return m.TopicOrKey() }

func (s *sink) Close() error {
	_, client := s.latest()
	client.CloseIdleConnections()
	return nil
}

func (s *sink) Send(ctx context.Context, m kind.Message) error {
	e, client := s.latest()
	var connected atomic.Bool
	request, err := s.request(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn: func(string) { connected.Store(false) },
		GotConn: func(httptrace.GotConnInfo) { connected.Store(true) },
	}), e, m)
	if err != nil {
		return err
	}
	answer, err := client.Do(request)
	if failed := (*url.Error)(nil); errors.As(err, &failed) { // it quotes the URL, whose path may be a secret
		return unanswered(ctx, failed, connected.Load())
	} else if err != nil {
		return err
	}
	defer answer.Body.Close()
	switch succeeded := answer.StatusCode/100 == 2; {
	case succeeded && s.result:
		return keepResult(ctx, answer.Body, m.Job)
	case succeeded && s.isFunction():
		return awaitEnd(ctx, answer.Body)
	}
	text, _ := io.ReadAll(io.LimitReader(answer.Body, answerBytesMax)) // the status counts even if the body is cut off
	if err := platformRejection(answer, text, s.clock.Wall()); err != nil {
		return err
	}
	return outcome(answer, func() string { return quotable(text, e) }, s.clock.Wall())
}

func (s *sink) request(ctx context.Context, e *kind.Endpoint, m kind.Message) (*http.Request, error) {
	own := e.Extra.(*settings)
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, e.URL, bytes.NewReader(m.Body))
	if err != nil {
		return nil, err
	}
	if s.passQuery {
		if err := addQuery(r.URL, m.Query); err != nil {
			return nil, kind.Reject(err)
		}
	}
	r.Header.Set("Content-Type", s.contentType)
	r.Header.Set("User-Agent", "fitz-connect")
	size := len(r.URL.RawQuery)
	for name, value := range m.Headers {
		if !httpguts.ValidHeaderFieldName(name) || !httpguts.ValidHeaderFieldValue(value) {
			return nil, kind.Reject(fmt.Errorf("the header %.40q is not valid in HTTP", name))
		}
		if !own.reserved(name) && !describesJob(name) {
			r.Header.Set(name, value)
		}
		size += len(name) + len(value)
	}
	if size > headerBytesMax {
		return nil, kind.Reject(fmt.Errorf("the headers and the query string exceed %d bytes", headerBytesMax))
	}
	describeJob(r.Header, m.Job)
	r.Header.Set(own.keyHeader, m.ID)
	if own.token != "" {
		r.Header.Set("Authorization", "Bearer "+own.token)
	} else if e.Username+e.Password != "" {
		r.SetBasicAuth(e.Username, e.Password)
	}
	if own.hmacSecret != "" {
		own.sign(r.Header, m.ID, m.Body, s.clock.Wall())
	}
	return r, nil
}
