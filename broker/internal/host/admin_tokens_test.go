package host

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/broker/admin"
)

func TestNamedTokensAreReadStrictlyAndNeverQuoted(t *testing.T) {
	const secret = "s3cret-s3cret-s3cret"
	tokens, err := parseNamedTokens("f", "# who\r\n\r\n ann@acme\toperator 2 "+secret+" # on call\r\nann@acme operator 2 new-"+secret, 2)
	ann := admin.Holder{Name: "ann@acme", Role: "operator", Family: 2}
	if got := slices.Collect(maps.Values(tokens)); err != nil || !slices.Equal(got, []admin.Holder{ann, ann}) {
		t.Errorf("%v, %v", got, err)
	}
	for line, want := range map[string]string{
		"ann admin T": "four columns", "ann admin all T more": "four columns", "a/b admin all T": "the name",
		"admin_token viewer all T": "the name", "ann T all T": "the role", "ann viewer T T": "the tenant",
		"ann viewer 0 T": "the tenant", "ann viewer 3 T": "the tenant", "T viewer all short": "shorter",
		"ann viewer all 'T'": "characters", "ann viewer all T-first": "same token",
		"ann viewer all T#rest": "characters", "ann#1 viewer all T": "the name", "ann viewer all #T": "four columns",
	} {
		_, err := parseNamedTokens("f", strings.ReplaceAll("bob admin all T-first\n"+line, "T", secret), 2)
		if err == nil || !strings.HasPrefix(err.Error(), "f:2: ") || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), secret) {
			t.Errorf("%s: %v", line, err)
		}
	}
}
