package reload

import (
	"fmt"
	"io/fs"
	"strings"

	"github.com/fitzwire/fitz/internal/input"
)

// RemoteScheme begins a reference to the secret store, which may stand in place of a file's path.
const RemoteScheme = "vault://"

// NoAnchors is the content of a reference to CAs that are all revoked. It trusts no certificate,
// whereas empty content is rejected and leaves the previous CAs in service.
const NoAnchors = "every CA is revoked"

// IsRemote reports whether path is a reference to the secret store.
func IsRemote(path string) bool { return strings.HasPrefix(path, RemoteScheme) }

// Remote holds the contents of references in memory. None of its methods waits for the network.
type Remote interface {
	// Content returns the current content of a reference.
	Content(reference string) (content string, found bool)
	// Watch has take called after each fetch, in another goroutine. It returns why the content is not in service, or nil.
	Watch(reference string, take func() error)
	// Hurry asks for the content to be fetched early. The Remote limits how often that happens.
	Hurry(reference string)
}

// watchRemote makes the source load a reference's new content at once, even while nothing uses it.
func (s *Source[T]) watchRemote() {
	take := func() error {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.check()
		if r := s.rejected.Load(); r != nil {
			return r.Err
		}
		return nil
	}
	for _, path := range s.paths {
		if IsRemote(path) {
			s.options.Remote.Watch(path, take)
			_ = take() // it may have changed since Open read it; the next fetch reports a rejection
		}
	}
}

// hurryRemote asks for the source's references early, because their content may be outdated.
func (s *Source[T]) hurryRemote() {
	for _, path := range s.paths {
		if IsRemote(path) {
			s.options.Remote.Hurry(path)
		}
	}
}

// readRemote returns the content of a reference, limited and decoded as that of a file.
func (s *Source[T]) readRemote(reference string) ([]byte, error) {
	if s.options.Remote == nil {
		return nil, fmt.Errorf("%s: no secret store is configured for it", reference)
	}
	content, found := s.options.Remote.Content(reference)
	switch {
	case !found:
		return nil, fmt.Errorf("%s: %w", reference, fs.ErrNotExist)
	case int64(len(content)) > s.most:
		return nil, fmt.Errorf("%s: %w", reference, &input.TooLargeError{Limit: s.most})
	case s.options.Kind == KindHMACSecret:
		return []byte(content), nil
	}
	text, err := input.Text([]byte(content))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", reference, err)
	}
	if kind := s.options.Kind; kind == KindCertificate || kind == KindClientCA {
		return input.PEM(text), nil
	}
	return text, nil
}
