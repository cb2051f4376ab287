package auth

import (
	"fmt"
	"strings"

	"github.com/fitzwire/fitz/generated/go/wire"
)

// init prints the keys of the principals file, whom each form of a row admits, and what it grants.
func init() {
	for _, key := range rowKeys {
		fmt.Printf("key\tprincipals file %s[].%s\n", keyPrincipals, key)
	}
	reader := tableReader{config: Config{Families: 2}, permissionsMax: 2, accepts: func(string) bool { return true }}
	for _, rows := range []string{
		``,
		`{uid: 1000, family: 1, permissions: []}`,
		`{uid: "0", gid: 50, family: 2, permissions: "kv://acme/**"}`,
		`{gid: 50, family: 1, permissions: ["kv://acme/**#read", "queue://acme/*/in#write"]}`,
		`{key: "sha256:` + strings.Repeat("aB", 32) + `", family: 1, permissions: []}`,
		`{issuer: "https://example.org", subject: billing, family: 1, permissions: []}`,
	} {
		file := "principals: [" + rows + "]"
		read, err := reader.read([]byte(file))
		var admitted []Identity
		for _, row := range read {
			admitted = append(admitted, row.wanted)
		}
		result := fmt.Sprint("admits ", admitted)
		if err != nil {
			result = err.Error()
		}
		fmt.Printf("sample\tprincipals file %s\t%s\n", file, result)
		for _, row := range read {
			fmt.Printf("sample\tprincipals file grants of %s\t%s\n", rows, probeAccess(row.access))
		}
	}
}

// probeAccess returns the family, and the sample routes that are allowed at each level.
func probeAccess(a *Access) string {
	allowed := func(level wire.AccessLevel) (routes []string) {
		for _, text := range []string{"kv://acme/a/b", "kv://other/a/b", "queue://acme/a/in", "queue://acme/a/out"} {
			scheme, _, _ := strings.Cut(text, schemeEnd)
			d, _ := domainOf(scheme)
			r, err := grammars[d].ParseRoute(text)
			if err != nil {
				panic(err)
			}
			if a.AllowsRoute(level, r) {
				routes = append(routes, text)
			}
		}
		return routes
	}
	return fmt.Sprintf("family %d, read %s, write %s, all %s",
		a.Family(), allowed(wire.AccessRead), allowed(wire.AccessWrite), allowed(wire.AccessAll))
}
