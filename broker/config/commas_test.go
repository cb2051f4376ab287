package config_test

import (
	"maps"
	"slices"
	"testing"
)

func TestCommasInsideOfAnItem(t *testing.T) {
	for text, want := range map[string][]string{
		"a,b":                           {"a", "b"},
		"api=orders,fitz":               {"api=orders", "fitz"},
		"tenant=a,tenant=b":             {"tenant=a", "tenant=b"},
		"dc=com,dc=acme":                {"dc=com,dc=acme"},
		"CN=idp,O=acme":                 {"CN=idp,O=acme"},
		"CN=idp, O=Acme, Inc.":          {"CN=idp, O=Acme, Inc."},
		"a, CN=idp,O=acme,https://b":    {"a", "CN=idp,O=acme", "https://b"},
		"https://a/?t=1,https://b/?t=2": {"https://a/?t=1", "https://b/?t=2"},
	} {
		flag := load(t, []string{"--issuer", text}, nil).Auth.Issuers
		variable := load(t, nil, map[string]string{"FITZ_ISSUERS": text}).Auth.Issuers
		if !slices.Equal(flag, want) || !slices.Equal(variable, want) {
			t.Errorf("%q: the flag gives %q, the variable %q", text, flag, variable)
		}
	}
	c := load(t, []string{"--issuer", "CN=a,O=x", "--issuer", "CN=b,O=x", "--families", "2",
		"--family", "acme, inc=1", "--family", "a=1,b=2", "--family", "CN=c,O=x=2"}, nil)
	families := map[string]uint32{"acme, inc": 1, "a": 1, "b": 2, "CN=c,O=x": 2}
	if len(c.Auth.Issuers) != 2 || !maps.Equal(c.Auth.FamilyMap, families) {
		t.Errorf("issuers %q, families %v", c.Auth.Issuers, c.Auth.FamilyMap)
	}
	sets := load(t, []string{"--jwks", "a=https://a/keys?use=x,y", "--jwks", "b=f,c=g", "--family", "a=1"}, nil).Auth.JWKS
	if !maps.Equal(sets, map[string]string{"a": "https://a/keys?use=x,y", "b": "f", "c": "g"}) {
		t.Errorf("key sets %v", sets)
	}
}
