package auth

import "strings"

// findClaim returns the claim with a configured name. The name is looked up literally first.
// Failing that, a dot in it steps into an object, and the longest member name is tried first, so
// kubernetes.io.namespace finds namespace in the claim kubernetes.io.
func findClaim(claims map[string]any, name string) (value any, present bool) {
	if value, present = claims[name]; present {
		return value, true
	}
	for dot := strings.LastIndexByte(name, '.'); dot > 0; dot = strings.LastIndexByte(name[:dot], '.') {
		if inner, ok := claims[name[:dot]].(map[string]any); ok {
			if value, present = findClaim(inner, name[dot+1:]); present {
				return value, true
			}
		}
	}
	return nil, false
}

// findText is findClaim for a claim that must be a string.
func findText(claims map[string]any, name string) (string, bool) {
	value, _ := findClaim(claims, name)
	text, ok := value.(string)
	return text, ok
}

// TokenID returns the id by which a JWT with these claims is revoked, or "". jti stands in for
// the configured claim, so that JWTs of several issuers can be revoked.
func (c Config) TokenID(claims map[string]any) string {
	if id, _ := findText(claims, c.TokenIDClaim); id != "" && c.TokenIDClaim != "" {
		return id
	}
	id, _ := text(claims, "jti")
	return id
}
