package auth_test

import (
	"testing"

	"github.com/fitzwire/fitz/broker/auth"
)

func TestCovers(t *testing.T) {
	compile := func(family uint32, entries ...string) *auth.Access {
		var grants []auth.Grant
		for _, entry := range entries {
			g, ok := auth.ParseGrant(entry)
			if !ok {
				t.Fatal(entry)
			}
			grants = append(grants, g)
		}
		return auth.Config{}.NewAccess(family, grants)
	}
	for _, test := range []struct {
		old, now []string
		covers   bool
	}{
		{[]string{"kv://**", "rpc://a/**#serve"}, []string{"rpc://a/**#serve", "kv://**"}, true},
		{[]string{"queue://r/a/k#send"}, []string{"queue://r/**#write"}, true},
		{[]string{"queue://r/**"}, []string{"queue://**", "kv://**"}, true},
		{[]string{"lease://too/deep/for/leases"}, []string{"kv://**"}, true},
		{[]string{"queue://r/**#write"}, []string{"queue://r/**#send", "queue://r/**#consume"}, false},
		{[]string{"queue://r/**#await"}, []string{"queue://r/**#send"}, false},
		{[]string{"queue://r/**#await"}, []string{"queue://r/**#write"}, true},
		{[]string{"queue://r/**"}, []string{"queue://r/**#read", "queue://r/**#write"}, false},
		{[]string{"queue://**#read"}, []string{"queue://r/**#read"}, false},
		{[]string{"kv://r/**", "notice://r/**"}, []string{"kv://r/**"}, false},
		{[]string{"kv://fitz-connect/**#write"}, []string{"kv://**"}, false},
	} {
		if got := compile(1, test.now...).Covers(compile(1, test.old...)); got != test.covers {
			t.Errorf("%q covers %q: %v", test.now, test.old, got)
		}
	}
	if compile(2, "kv://**").Covers(compile(1, "kv://**")) {
		t.Error("another family covers the session's")
	}
}
