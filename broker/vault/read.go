package vault

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/broker/reload"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// readSecret returns the fields that references name in one secret. Each field stands for a file, so
// an empty one is content, and a missing one does not hold back the others.
func readSecret(ctx context.Context, s *session, references []Reference) (snapshot, error) {
	answer, err := s.call(ctx, request{method: http.MethodGet, path: references[0].path})
	if hasStatus(err, http.StatusNotFound) {
		return pickFields(nil, references, err), nil
	}
	if err != nil {
		return snapshot{}, err
	}
	var fields map[string]json.RawMessage
	if err := answer.decode(&fields); err != nil {
		return snapshot{}, err
	}
	var version2 struct { // KV version 2 wraps the fields
		Data     map[string]json.RawMessage
		Metadata struct{ Version int64 }
	}
	if answer.decode(&version2) == nil && version2.Metadata.Version > 0 {
		fields = version2.Data
	}
	return pickFields(fields, references, nil), nil
}

// pickFields returns the content of each reference. notFound is the store's error if the whole secret is missing.
func pickFields(fields map[string]json.RawMessage, references []Reference, notFound error) snapshot {
	found := snapshot{contents: map[string]string{}}
	for _, r := range references {
		var text string
		switch raw := fields[r.field]; {
		case raw != nil && string(raw) != "null":
			if json.Unmarshal(raw, &text) != nil {
				text = string(raw) // such as a key set that is stored as an object
			}
			found.contents[r.Text] = text
		case r.Optional:
			found.contents[r.Text] = ""
		default:
			found.lack = cmp.Or(found.lack, notFound, fmt.Errorf("the field %q is missing", r.field))
		}
	}
	return found
}

// errAllRevoked is the failure of a mount whose CAs are withdrawn.
var errAllRevoked = errors.New("every CA of the mount is revoked, so no certificate is trusted; add an issuer")

// readIssuers returns the certificates of all CAs that can sign in a mount, so that old and new
// certificates are both trusted while a CA is replaced. It omits revoked CAs, and those without a key:
// an imported root would also vouch for other mounts.
func readIssuers(ctx context.Context, s *session, r Reference) (snapshot, error) {
	answer, err := s.call(ctx, request{method: http.MethodGet, path: r.path, query: "list=true"})
	if err != nil {
		return snapshot{}, err
	}
	var list struct{ Keys []string }
	if err := answer.decode(&list); err != nil {
		return snapshot{}, err
	}
	if len(list.Keys) > bounds.VaultIssuersMax {
		return snapshot{}, fmt.Errorf("the mount has %d issuers, more than vault_issuers_max %d", len(list.Keys), bounds.VaultIssuersMax)
	}
	slices.Sort(list.Keys)
	var anchors strings.Builder
	revoked := false
	for _, id := range list.Keys {
		answer, err := s.call(ctx, request{method: http.MethodGet, path: strings.TrimSuffix(r.path, "issuers") + "issuer/" + id})
		if err != nil {
			return snapshot{}, err
		}
		var issuer struct {
			Certificate string
			Key         string `json:"key_id"`
			Revoked     bool
		}
		if err := answer.decode(&issuer); err != nil {
			return snapshot{}, err
		}
		revoked = revoked || issuer.Revoked
		if issuer.Key != "" && !issuer.Revoked {
			anchors.WriteString(issuer.Certificate + "\n")
		}
	}
	if anchors.Len() == 0 && revoked {
		return snapshot{contents: map[string]string{r.Text: reload.NoAnchors}, lack: errAllRevoked}, nil
	}
	if anchors.Len() == 0 {
		return snapshot{}, errors.New("the mount has no issuer that can sign")
	}
	return snapshot{contents: map[string]string{r.Text: anchors.String()}}, nil
}
