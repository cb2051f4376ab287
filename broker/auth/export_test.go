package auth

import (
	"crypto"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

// ParseKeys returns the usable keys of a set.
func ParseKeys(text []byte) ([]crypto.PublicKey, error) {
	limits := bounds.Default()
	found, _, err := parseKeys(text, &limits)
	var public []crypto.PublicKey
	for _, k := range found {
		public = append(public, k.public)
	}
	return public, err
}

// Shared is how many different permissions an authority remembers.
func Shared(a *Authority) int {
	a.shared.mu.Lock()
	defer a.shared.mu.Unlock()
	return len(a.shared.known)
}
