package auth

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/reload"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/input"
)

const (
	// fileCheck is how often files are looked at.
	fileCheck = settings.FileCheckMs * time.Millisecond
	// fileRecheck is how often they are looked at because a token does not verify.
	fileRecheck = settings.FileRecheckMs * time.Millisecond
	// refreshPause is the shortest time between two fetches that unknown key ids start.
	refreshPause = settings.KeySetUnknownKeyPauseMs * time.Millisecond
	// refreshEvery is how often a key set is fetched without need, so that a key that was withdrawn goes out of use.
	refreshEvery = settings.KeySetRefreshMs * time.Millisecond
	// fetchTimeout bounds one fetch, in real time.
	fetchTimeout = settings.KeySetFetchTimeoutMs * time.Millisecond
)

// keySet is the key set of one issuer: of a file, or of a URL.
type keySet struct {
	issuer  string
	file    *reload.Source[keys] // nil with a URL
	url     string
	newest  atomic.Pointer[keys] // of the URL
	fetches atomic.Uint64        // that have replaced newest
	asked   chan struct{}        // an unknown key id was met
	// skipped are the unusable keys of the last load. Loads of one set never overlap.
	skipped []skippedKey
}

// openKeySets reads the key set files and checks the URLs, in order, so that the first error is always the same.
func (a *Authority) openKeySets() error {
	a.sets = make(map[string]*keySet, len(a.config.JWKS))
	for _, issuer := range slices.Sorted(maps.Keys(a.config.JWKS)) {
		set, err := a.openKeySet(issuer, a.config.JWKS[issuer])
		if err != nil {
			return fmt.Errorf("jwks of issuer %q: %w", issuer, err)
		}
		a.sets[issuer] = set
	}
	return nil
}

func (a *Authority) openKeySet(issuer, place string) (*keySet, error) {
	set := &keySet{issuer: issuer, asked: make(chan struct{}, 1)}
	var err error
	if !strings.Contains(place, schemeEnd) || reload.IsRemote(place) {
		set.file, err = reload.Open(a.reloading(reload.KindJWKS), func(content [][]byte) (keys, error) {
			return a.parseKeySet(set, place, content[0])
		}, a.limits.JwksResponseBytesMax, place)
		return set, err
	}
	set.url, err = checkURL(place)
	return set, err
}

// parseKeySet returns the usable keys of a set. It warns of the others only when they change,
// because a set is fetched repeatedly and many providers list an encryption key in it.
func (a *Authority) parseKeySet(set *keySet, place string, text []byte) (keys, error) {
	found, skipped, err := parseKeys(text, &a.limits)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", place, err)
	}
	if !slices.Equal(skipped, set.skipped) {
		for _, k := range skipped {
			a.log.Warn("key skipped", "issuer", set.issuer, "key", k.position, "reason", k.reason)
		}
	}
	set.skipped = skipped
	return found, nil
}

// Fetch fetches the key sets with a URL that are not loaded yet, and stops at the first failure.
// Call it again until it succeeds, and before Run.
func (a *Authority) Fetch(ctx context.Context) error {
	for _, issuer := range slices.Sorted(maps.Keys(a.sets)) {
		set := a.sets[issuer]
		if set.file != nil || set.newest.Load() != nil {
			continue
		}
		if err := a.fetch(ctx, set); err != nil {
			return fmt.Errorf("jwks of issuer %q: %w", issuer, err)
		}
	}
	return nil
}

// checkURL accepts https, and http to this machine: keys that can be replaced on the way are no keys.
func checkURL(place string) (string, error) {
	u, err := url.Parse(place)
	switch {
	case err != nil:
		return "", errors.New("the URL does not parse")
	case u.User != nil:
		return "", errors.New("the URL contains user information")
	case u.Scheme == "https" && u.Host != "", u.Scheme == "http" && isLoopback(u.Hostname()):
		return place, nil
	default:
		return "", errors.New("the URL is neither https nor http to a loopback address")
	}
}

func isLoopback(host string) bool {
	address, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && address.IsLoopback()
}

// try calls f with the keys. With a file it does so again when f returns false and the file has changed since.
func (s *keySet) try(f func(keys) bool) {
	if s.file != nil {
		s.file.Try(f)
		return
	}
	var fetched keys
	if newest := s.newest.Load(); newest != nil {
		fetched = *newest
	}
	f(fetched)
}

// version rises whenever the keys are loaded again.
func (s *keySet) version() uint64 {
	if s.file != nil {
		return s.file.Version()
	}
	return s.fetches.Load()
}

// ask starts a refresh in the background for a key that is not known, where there is a URL.
func (s *keySet) ask() {
	select {
	case s.asked <- struct{}{}:
	default: // asked already, or a file, which is not fetched
	}
}

// Run fetches the key sets of URLs again until ctx ends, each in a goroutine of its own: an issuer that
// does not answer must not hold up the others.
func (a *Authority) Run(ctx context.Context) error {
	var group sync.WaitGroup
	for _, set := range a.sets {
		if set.file == nil {
			group.Go(func() { a.refresh(ctx, set) })
		}
	}
	<-ctx.Done()
	group.Wait()
	return nil
}

// refresh fetches a key set when an unknown key id was met, at most once per refreshPause, and every refreshEvery. A set that is refused
// leaves the previous one in service.
func (a *Authority) refresh(ctx context.Context, set *keySet) {
	earliest := a.clock.Now()
	due := earliest.Add(refreshEvery)
	for {
		asked := set.asked
		if due <= earliest {
			asked = nil // a fetch is due already, which answers this one too
		}
		passed := make(chan struct{})
		timer := clock.At(a.clock, due, func() { close(passed) })
		select {
		case <-ctx.Done():
		case <-asked:
			due = earliest
		case <-passed:
		}
		timer.Stop()
		now := a.clock.Now()
		switch {
		case ctx.Err() != nil:
			return
		case now < due:
			continue
		}
		earliest, due = now.Add(refreshPause), now.Add(refreshEvery)
		drain(set.asked)
		if err := a.fetch(ctx, set); err != nil && ctx.Err() == nil {
			a.log.Warn("key set not refreshed, the previous one stays in service", "issuer", set.issuer, "error", err)
		}
	}
}

// drain forgets key ids that were asked for before a fetch, which answers them.
func drain(asked chan struct{}) {
	select {
	case <-asked:
	default:
	}
}

// client fetches key sets. It follows no redirect, which could lead to where no operator pointed, and takes nothing compressed, so that
// the bound is one on what is read.
var client = &http.Client{
	Timeout:       fetchTimeout,
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	Transport:     &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true, DisableCompression: true},
}

// Results of a refresh, as metrics name them.
const (
	RefreshDone   = "ok"
	RefreshFailed = "failed"
)

// fetch takes the key set of a URL into service.
func (a *Authority) fetch(ctx context.Context, set *keySet) error {
	found, err := a.fetchKeys(ctx, set)
	result := RefreshDone
	if err != nil {
		result = RefreshFailed
	} else {
		set.newest.Store(&found)
		set.fetches.Add(1)
	}
	a.metrics.JwksRefreshesTotal.WithLabelValues(result).Inc()
	return err
}

func (a *Authority) fetchKeys(ctx context.Context, set *keySet) (keys, error) {
	place := set.url
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, place, nil)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Accept", "application/jwk-set+json, application/json")
	response, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }() // only read
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s answered %s", place, response.Status)
	}
	body, err := io.ReadAll(io.LimitReader(response.Body, a.limits.JwksResponseBytesMax+1))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", place, err)
	}
	if int64(len(body)) > a.limits.JwksResponseBytesMax { // before decoding, which may shorten it
		return nil, fmt.Errorf("%s: the key set is larger than jwks_response_bytes_max %d", place, a.limits.JwksResponseBytesMax)
	}
	text, err := input.Text(body)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", place, err)
	}
	return a.parseKeySet(set, place, text)
}
