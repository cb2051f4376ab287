package endpoint_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/httpapi/endpoint"
	"github.com/fitzwire/fitz/generated/go/endpoints"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/devtoken"
)

// need is a request with the level of access that it needs in one scheme.
type need struct{ scheme, level, body string }

// checkedByHandler has the endpoints whose operation is not in wire.Permissions.
var checkedByHandler = map[string][]need{
	"kv.scan":                {{"kv", "read", ""}},
	"stream.seek_consumer":   {{"queue", "write", ""}},
	"stream.delete_consumer": {{"queue", "write", ""}},
	"stream.consumer_info":   {{"queue", "read", ""}},
	"commit.apply": {
		{"kv", "write", `{"parts":[{"put":{"route":"kv://a/b/c","key":"k","value":""}}]}`},
		{"kv", "read", `{"parts":[{"check":{"route":"kv://a/b/c","key":"k","version":0}}]}`},
		{"stream", "write", `{"parts":[{"append":{"route":"stream://a/b/c","body":""}}]}`},
		{"queue", "send", `{"parts":[{"send":{"route":"queue://a/b/c","body":""}}]}`},
	},
}

// allows states A-34 independently of the broker.
func allows(grant, level string) bool {
	return grant == level || grant == "*" || grant == "write" && slices.Contains([]string{"send", "consume", "await", "call"}, level)
}

// the endpoints, their levels and the requests come from the spec, so a new operation is tested too.
func TestEveryEndpointAgainstEveryGrant(t *testing.T) {
	c := start(t, "--auth=token")
	for _, e := range endpoints.All {
		if e.Type == 0 { // it only streams, and has no operation
			continue
		}
		needs := checkedByHandler[e.Name]
		for _, p := range wire.Permissions {
			if p.Type == wire.MessageType(e.Type) {
				needs = append(needs, need{scheme: p.Scheme, level: p.Level.String()})
			}
		}
		if len(needs) == 0 {
			t.Errorf("add %s to checkedByHandler", e.Name)
		}
		for _, n := range needs {
			if n.body == "" {
				// No job has this ID, so nothing waits.
				n.body = strings.Replace(endpoint.SampleRequest(e.Request, false), `"id":1`, `"id":999999`, 1)
			}
			c.tryEveryGrant(e.Name, n)
		}
	}
}

func (c client) tryEveryGrant(name string, n need) {
	narrow := map[string][]string{"queue": {"send", "consume", "await"}, "rpc": {"call", "serve"}}
	for _, grant := range append(narrow[n.scheme], "read", "write", "*", "elsewhere") {
		permissions := []string{n.scheme + "://**#" + grant}
		if grant == "elsewhere" {
			permissions[0] = n.scheme + "://other/**"
		}
		if other := map[string]string{"queue": "stream://**", "stream": "queue://**"}[n.scheme]; other != "" {
			permissions = append(permissions, other) // a consumer needs both
		}
		token := must(devtoken.Mint([]byte(secret), devtoken.Claims{
			Subject: "ada", Audience: []string{"fitz"}, Expires: c.clock.Wall().Add(time.Hour), Family: "dev", Permissions: permissions,
		}))
		status, reply := c.with("Authorization", "Bearer "+token).post(name, n.body)
		if (status == http.StatusForbidden) == allows(grant, n.level) || status == http.StatusUnauthorized || status >= 500 {
			c.Errorf("%s needs %s, and with %s it gets %s", name, n.level, grant, reply)
		}
	}
}
