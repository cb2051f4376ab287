package config_test

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

func TestCommasSeparateItems(t *testing.T) {
	for text, want := range map[string][]string{
		"a,b":        {"a", "b"},
		"api=orders": {"api=orders"},
	} {
		flag := load(t, []string{"--issuer", text}, nil).Auth.Issuers
		variable := load(t, nil, map[string]string{"FITZ_ISSUERS": text}).Auth.Issuers
		if !slices.Equal(flag, want) || !slices.Equal(variable, want) {
			t.Errorf("%q: the flag gives %q, the variable %q", text, flag, variable)
		}
	}
	c := load(t, []string{"--issuer", "CN=a", "--issuer", "CN=b", "--families", "2",
		"--family", "a=1,b=2", "--family", "O=x=2"}, nil)
	families := map[string]uint32{"a": 1, "b": 2, "O=x": 2}
	if len(c.Auth.Issuers) != 2 || !maps.Equal(c.Auth.FamilyMap, families) {
		t.Errorf("issuers %q, families %v", c.Auth.Issuers, c.Auth.FamilyMap)
	}
	for _, args := range [][]string{{"--family", "acme, inc=1"}, {"--jwks", "a=https://a/keys?use=x,y", "--family", "a=1"}} {
		if got := strings.Join(problems(t, args, nil), "\n"); !strings.Contains(got, "is not NAME=VALUE") {
			t.Errorf("%q: %s", args, got)
		}
	}
}
