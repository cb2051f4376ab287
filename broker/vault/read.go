package vault

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

// readSecret returns the fields that references name in one secret: all of them, or an error.
func readSecret(ctx context.Context, s *session, references []Reference) (map[string]string, error) {
	answer, err := s.call(ctx, request{method: http.MethodGet, path: references[0].path})
	if err != nil {
		return nil, err
	}
	var fields map[string]json.RawMessage
	if err := answer.decode(&fields); err != nil {
		return nil, err
	}
	var version2 struct { // KV version 2 wraps the fields
		Data     map[string]json.RawMessage
		Metadata struct{ Version int64 }
	}
	if answer.decode(&version2) == nil && version2.Metadata.Version > 0 {
		fields = version2.Data
	}
	contents := map[string]string{}
	for _, r := range references {
		var text string
		if raw := fields[r.field]; json.Unmarshal(raw, &text) != nil {
			text = string(raw) // such as a key set that is stored as an object
		}
		if text == "" {
			return nil, fmt.Errorf("the field %q is missing or empty", r.field)
		}
		contents[r.Text] = text
	}
	return contents, nil
}

// readIssuers returns the certificates of all CAs that can sign in a mount, so that old and new
// certificates are both trusted while a CA is replaced. It omits revoked CAs, and those without a key:
// an imported root would also vouch for other mounts.
func readIssuers(ctx context.Context, s *session, r Reference) (map[string]string, error) {
	answer, err := s.call(ctx, request{method: http.MethodGet, path: r.path, query: "list=true"})
	if err != nil {
		return nil, err
	}
	var list struct{ Keys []string }
	if err := answer.decode(&list); err != nil {
		return nil, err
	}
	if len(list.Keys) > bounds.VaultIssuersMax {
		return nil, fmt.Errorf("the mount has %d issuers, more than vault_issuers_max %d", len(list.Keys), bounds.VaultIssuersMax)
	}
	slices.Sort(list.Keys)
	var anchors strings.Builder
	for _, id := range list.Keys {
		answer, err := s.call(ctx, request{method: http.MethodGet, path: strings.TrimSuffix(r.path, "issuers") + "issuer/" + id})
		if err != nil {
			return nil, err
		}
		var issuer struct {
			Certificate string
			Key         string `json:"key_id"`
			Revoked     bool
		}
		if err := answer.decode(&issuer); err != nil {
			return nil, err
		}
		if issuer.Key != "" && !issuer.Revoked {
			anchors.WriteString(issuer.Certificate + "\n")
		}
	}
	if anchors.Len() == 0 {
		return nil, errors.New("the mount has no issuer that can sign")
	}
	return map[string]string{r.Text: anchors.String()}, nil
}
