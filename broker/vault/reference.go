package vault

import (
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/fitzwire/fitz/broker/reload"
)

// Kind is what a reference asks of the store.
type Kind uint8

// Kinds of references.
const (
	Secret      Kind = iota // vault://PATH#FIELD: one field of what the path returns
	Certificate             // vault://MOUNT/sign/ROLE?common_name=NAME: a chain, followed by its key
	Issuers                 // vault://MOUNT/issuers: the certificates of the mount's CAs
)

// Parameters of a certificate, named as in the store's API. The lists are separated by commas.
const (
	paramCommonName = "common_name"
	paramAltNames   = "alt_names"
	paramIPs        = "ip_sans"
	paramURIs       = "uri_sans"
	paramTTL        = "ttl"
)

var params = []string{paramCommonName, paramAltNames, paramIPs, paramURIs, paramTTL}

// Reference is a place in the store, which a setting names instead of a file.
type Reference struct {
	// Text is the reference as it was written.
	Text string
	Kind Kind
	// KeyFile holds the key of a Certificate. Without it, each certificate gets a new key in memory.
	KeyFile string
	// DefaultName is the common name of a Certificate that has no name of its own.
	DefaultName string
	// Optional makes a missing Secret count as empty.
	Optional bool

	path, field string
	params      url.Values
}

// ParseReference parses text, which begins with reload.RemoteScheme.
func ParseReference(text string) (Reference, error) {
	if !utf8.ValidString(text) || strings.ContainsFunc(text, unicode.IsControl) {
		return Reference{}, errors.New("the reference contains a control character or is not UTF-8")
	}
	r := Reference{Text: text}
	var query string
	r.path, r.field, _ = strings.Cut(strings.TrimPrefix(text, reload.RemoteScheme), "#")
	r.path, query, _ = strings.Cut(r.path, "?")
	if err := CheckPath(r.path); err != nil {
		return r, err
	}
	segments := strings.Split(r.path, "/")
	operation := segments[max(len(segments)-2, 0)]
	switch {
	case r.field != "":
	case len(segments) > 2 && operation == "sign":
		r.Kind = Certificate
		return r, r.parseParams(query)
	case len(segments) > 2 && operation == "issue":
		return r, errors.New("issue would make the key in the store; write sign instead")
	case len(segments) > 1 && segments[len(segments)-1] == "issuers":
		r.Kind = Issuers
	default:
		return r, errors.New("a reference is vault://PATH#FIELD, vault://MOUNT/sign/ROLE?common_name=NAME or vault://MOUNT/issuers")
	}
	if query != "" {
		return r, errors.New("only vault://MOUNT/sign/ROLE takes parameters, and it takes no #FIELD")
	}
	return r, nil
}

// CheckPath returns an error unless path is a relative path of the store's API.
func CheckPath(path string) error {
	if slices.ContainsFunc(strings.Split(path, "/"), func(s string) bool { return s == "" || s == "." || s == ".." }) {
		return errors.New(`the path has an empty segment, "." or ".."`)
	}
	return nil
}

// parseParams rejects unknown parameters, because the store would ignore a misspelt one.
func (r *Reference) parseParams(query string) (err error) {
	if r.params, err = url.ParseQuery(query); err != nil {
		return err
	}
	for name, values := range r.params {
		if !slices.Contains(params, name) {
			return fmt.Errorf("parameter %q is not one of %s", name, strings.Join(params, ", "))
		}
		if len(values) != 1 || values[0] == "" {
			return fmt.Errorf("parameter %s needs one value; separate several names with commas", name)
		}
	}
	for _, ip := range r.list(paramIPs) {
		if _, err := netip.ParseAddr(ip); err != nil {
			return fmt.Errorf("%s: %q is not an IP address", paramIPs, ip)
		}
	}
	for _, uri := range r.list(paramURIs) {
		if u, err := url.Parse(uri); err != nil || u.Scheme == "" {
			return fmt.Errorf("%s: %q is not a URI", paramURIs, uri)
		}
	}
	return nil
}

func (r Reference) list(param string) []string {
	return strings.FieldsFunc(r.params.Get(param), func(c rune) bool { return c == ',' || c == ' ' })
}

// Named reports whether the reference names the subject of its certificate.
func (r Reference) Named() bool {
	return slices.ContainsFunc([]string{paramCommonName, paramAltNames, paramIPs, paramURIs}, r.params.Has)
}

// source returns the name of the source that serves the reference. The fields of one secret share a
// source, so that a certificate and its key change together.
func (r Reference) source() string {
	name, _, _ := strings.Cut(r.Text, "#")
	return name
}
