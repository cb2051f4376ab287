// Package reload keeps what is made of files in step with the files: certificates, key sets, secrets. The files are looked at when
// their value is used, at most once per interval, so that nothing runs while it is not used. A content that does not parse, or a file
// that is missing, leaves the previous value in service. A path may also be a reference to the secret store (see Remote).
package reload

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/generated/go/metrics"
	"github.com/fitzwire/fitz/internal/input"
)

// Kinds of files, as they appear in logs and metrics.
const (
	KindCertificate = "certificate"
	KindClientCA    = "client_ca"
	KindJWKS        = "jwks"
	KindHMACSecret  = "hmac_secret"
	KindAdminToken  = "admin_token"
	KindAdminTokens = "admin_tokens"
	KindPrincipals  = "principals"
)

// Kinds are all of them.
var Kinds = []string{
	KindCertificate, KindClientCA, KindJWKS, KindHMACSecret, KindAdminToken, KindAdminTokens, KindPrincipals,
}

// Options are what a Source needs. Clock, Every and Kind are required.
type Options struct {
	Clock clock.Clock
	// Every is the shortest time between two looks at the files.
	Every time.Duration
	// Again is the shortest time between two looks that failed tries cause (Try).
	Again time.Duration
	Log   *slog.Logger
	// Kind is one of the constants of this package.
	Kind string
	// Remote has the contents of paths that are references. It is nil without a secret store.
	Remote Remote
	// Optional, when set, is the one of the paths that may be missing. Its content is then empty.
	Optional string
	// Set, when set, reports the source while its files are rejected.
	Set *Set
	// Failed and Loaded, when set, are called for each change that was not taken and each that was, the one of Open included. They may be
	// called from any goroutine that calls Get, one at a time.
	Failed func(kind string)
	Loaded func(kind string)
}

// Counted returns o with Failed and Loaded that count in m.
func (o Options) Counted(m *metrics.Reload) Options {
	o.Failed = func(kind string) { m.FailuresTotal.WithLabelValues(kind).Inc() }
	o.Loaded = func(kind string) {
		m.LastSuccessTimestampSeconds.WithLabelValues(kind).Set(float64(o.Clock.Wall().UnixMilli()) / 1000)
	}
	return o
}

// Source is a value that is parsed from the content of files. It is safe for concurrent use.
type Source[T any] struct {
	options Options
	parse   func(content [][]byte) (T, error)
	most    int64
	paths   []string

	value   atomic.Pointer[T]
	loads   atomic.Uint64 // that have replaced value
	checked atomic.Int64  // clock.Instant of the last look

	mu     sync.Mutex    // held while the files are looked at
	seen   []sight       // of each path, at the last attempt to load
	unread string        // why a file could not be read at that attempt; empty when all were
	free   clock.Instant // when a failed try may cause the next look

	rejected atomic.Pointer[Rejection] // nil unless the last attempt failed
}

// sight is what distinguishes one state of a file from another without reading it.
type sight struct {
	info os.FileInfo
	err  string // why there is no info
	// content is that of a reference, which has no info.
	content string
}

func (s sight) same(o sight) bool {
	if s.info == nil || o.info == nil {
		return s.info == nil && o.info == nil && s.err == o.err && s.content == o.content
	}
	return s.info.Size() == o.info.Size() && s.info.ModTime().Equal(o.info.ModTime()) && os.SameFile(s.info, o.info)
}

// Open reads all files, each of at most that many bytes, and parses them. Parse gets the contents in the order of the paths and must
// not put any of it into its error, which is logged. The error names the file when one cannot be read.
// Each content is decoded as input.Text does, unless the kind is KindHMACSecret. Certificates and keys may be indented.
func Open[T any](o Options, parse func(content [][]byte) (T, error), most int64, paths ...string) (*Source[T], error) {
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	s := &Source[T]{options: o, parse: parse, most: most, paths: paths, seen: make([]sight, len(paths))}
	for i, path := range paths {
		s.seen[i] = s.look(path)
	}
	s.checked.Store(int64(o.Clock.Now()))
	if err := s.load(); err != nil {
		return nil, err
	}
	s.watchRemote()
	o.Set.add(s.rejection)
	return s, nil
}

// Get returns the newest value that parsed. It never fails and does not wait for another goroutine that reads the files.
func (s *Source[T]) Get() T {
	now := s.options.Clock.Now()
	if now.Sub(clock.Instant(s.checked.Load())) >= s.options.Every && s.mu.TryLock() {
		s.check()
		s.checked.Store(int64(now))
		s.mu.Unlock()
	}
	return *s.value.Load()
}

// Version looks at the files as Get does, and returns a number that rises with every new value.
func (s *Source[T]) Version() uint64 {
	s.Get()
	return s.loads.Load()
}

// Try calls f with the newest value and reports whether it returned true. When it does not, the files are looked at again at once, and f is
// called with the new value if there is one: a secret may have been replaced a moment ago. Whatever the number of failures, they cause
// one look in the time Again, because a peer can cause them.
func (s *Source[T]) Try(f func(T) bool) bool {
	s.Get()
	tried := s.value.Load()
	if f(*tried) {
		return true
	}
	s.lookAgain()
	newest := s.value.Load()
	return newest != tried && f(*newest)
}

// lookAgain waits for a look of another goroutine: the value that it brings may be the one that is needed.
func (s *Source[T]) lookAgain() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if now := s.options.Clock.Now(); now >= s.free {
		s.free = now.Add(s.options.Again)
		s.hurryRemote()
		s.check()
	}
}

// check loads the files again when one of them is not what it was. They are loaded together, because a certificate and its key
// belong together. What was read counts as dealt with, also when it was not taken: one change is reported once. What could not be read is
// tried again, because what was in the way, such as permissions or a lack of descriptors, leaves no trace in the file.
func (s *Source[T]) check() {
	changed := false
	for i, path := range s.paths {
		// The look comes before the read: a change in between is seen the next time.
		now := s.look(path)
		changed = changed || !now.same(s.seen[i])
		s.seen[i] = now
	}
	before := s.unread
	if !changed && before == "" {
		return
	}
	if err := s.load(); err != nil {
		s.rejected.Store(&Rejection{s.options.Kind, err})
		if !changed && s.unread == before {
			return // reported already
		}
		s.options.Log.Warn("file not reloaded, the previous content stays in service", "kind", s.options.Kind, "error", err)
		report(s.options.Failed, s.options.Kind)
		return
	}
	s.rejected.Store(nil)
	s.options.Log.Info("file reloaded", "kind", s.options.Kind)
}

func (s *Source[T]) load() error {
	s.unread = ""
	content := make([][]byte, len(s.paths))
	for i, path := range s.paths {
		var err error
		content[i], err = s.read(path)
		if err != nil && (path != s.options.Optional || !errors.Is(err, fs.ErrNotExist)) {
			s.unread = err.Error()
			return err
		}
	}
	value, err := s.parse(content)
	if err != nil {
		return err
	}
	s.value.Store(&value)
	s.loads.Add(1)
	report(s.options.Loaded, s.options.Kind)
	return nil
}

func report(f func(string), kind string) {
	if f != nil {
		f(kind)
	}
}

func (s *Source[T]) look(path string) sight {
	if IsRemote(path) && s.options.Remote != nil {
		content, found := s.options.Remote.Content(path)
		if !found {
			return sight{err: fs.ErrNotExist.Error()}
		}
		return sight{content: content}
	}
	info, err := os.Stat(path)
	if err != nil {
		return sight{err: err.Error()}
	}
	return sight{info: info}
}

func (s *Source[T]) read(path string) ([]byte, error) {
	if IsRemote(path) {
		return s.readRemote(path)
	}
	return ReadFile(path, s.most, s.options.Kind)
}

// ReadFile returns the content of a file of at most that many bytes. Something that is not a file is not opened: a pipe would block.
func ReadFile(path string, most int64, kind string) ([]byte, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file", path)
	}
	switch kind {
	case KindHMACSecret: // a key, whose bytes count as they are
		return input.ReadFile(path, most)
	case KindCertificate, KindClientCA:
		return input.ReadPEM(path, most)
	default:
		return input.ReadText(path, most)
	}
}
