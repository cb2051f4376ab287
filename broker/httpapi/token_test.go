package httpapi_test

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/devtoken"
)

const getKey = `{"route":"kv://a/b/c","key":"k"}`

// token returns a JWT of the family dev.
func (r *rig) token(subject string, lifetime time.Duration, permissions ...string) string {
	token, err := devtoken.Mint([]byte(secret), devtoken.Claims{
		Subject: subject, Audience: []string{"fitz"}, Expires: r.clock.Wall().Add(lifetime), Family: "dev", Permissions: permissions,
	})
	r.must(err)
	return token
}

func TestQueryTakesOnlyAShortLivedReadingToken(t *testing.T) {
	r := start(t, "--auth", "token", "--audit")
	const most, streams = bounds.HTTPQueryTokenMsMax * time.Millisecond, "GET stream.follow?selector=stream://a/**&access_token="
	good := r.token("page", most, "stream://**#read", "notice://**#read", "queue://**#await")
	for _, request := range []string{
		streams, "GET notice.subscribe?selector=notice://**&access_token=", "GET queue.follow?route=queue://a/b/c&id=1&access_token=",
	} {
		r.dial().send(request+good, "").head(200)
	}
	tokens := []string{good, r.token("page", most+time.Second, "stream://**#read")}
	for _, more := range []string{"stream://**", "kv://a/b/c#write", "queue://**#send", "queue://**#consume", "rpc://**#call", "schedule://**#read"} {
		tokens = append(tokens, r.token("page", time.Minute, "stream://**#read", more))
	}
	for _, unfit := range tokens[1:] {
		r.dial().send("GET stream.follow?selector=stream://a/**", "", "Authorization: Bearer "+unfit).head(200)
		r.dial().send(streams+unfit, "").expect(401, "must only read")
	}
	for _, malformed := range []string{"", good + "x", "fitz-ticket:a"} {
		r.dial().send(streams+malformed, "").expect(401)
	}
	r.dial().send(streams+good, "", "Authorization: Bearer "+good).expect(400, "cannot be combined")
	r.dial().send("POST kv.get?access_token="+good, getKey).expect(400, "unknown query parameter")
	r.dial().send("GET attachment.download?access_token="+good, "").expect(400, "unknown query parameter")
	for _, token := range tokens {
		if signature := token[strings.LastIndexByte(token, '.'):]; strings.Contains(r.log.String(), signature) {
			t.Errorf("a JWT is logged: %s", r.log.String())
		}
	}
}

func TestPageRenewsItsTokenAndResumes(t *testing.T) {
	r := start(t, "--auth", "token")
	add := func(body string) {
		records := `{"route":"stream://a/b/c","records":[{"body":"` + body + `"}]}`
		r.dial().send("POST stream.append", records, r.bearer("dev", "stream://**")).expect(200)
	}
	path := func() string {
		return "stream.follow?selector=stream://a/b/c&access_token=" + r.token("page", time.Minute, "stream://**#read")
	}
	add("first")
	old := path()
	stream := r.follow(old)
	first := strings.Fields(stream.next("first"))[1]
	r.clock.Advance(time.Minute)
	stream.next("event: error", `"status":401`)
	r.dial().send("GET "+old, "").expect(401, "expired")

	add("second")
	add("third")
	renewed := path() + "&last_event_id=" + first
	second := strings.Fields(r.follow(renewed).next("second"))[1]
	r.follow(renewed, "Last-Event-ID: "+second).next("third") // as when that EventSource reconnects
}

func TestRememberedTokenEndsAtOnce(t *testing.T) {
	file, adminFile := filepath.Join(t.TempDir(), "secret"), filepath.Join(t.TempDir(), "admin")
	const adminToken = "an-admin-token-of-more-than-thirty-two-bytes"
	for path, content := range map[string]string{file: secret, adminFile: adminToken} {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	r := start(t, "--auth", "token", "--hmac-secret-file", file, "--admin-token-file", adminFile)
	for subject, withdraw := range map[string]func(){
		"expired": func() { r.clock.Advance(time.Minute) },
		"revoked": func() {
			conn, err := net.Dial("tcp", r.broker.Addresses()["admin"])
			r.must(err)
			r.clientOn(conn).send("POST revocations/add?family=1&claim=sub&value=revoked", "",
				"Authorization: Bearer "+adminToken, "Host: "+conn.RemoteAddr().String()).expect(200)
		},
		"not accepted": func() {
			r.must(os.WriteFile(file, []byte("another "+secret), 0o600))
			r.clock.Advance(settings.FileCheckMs * time.Millisecond)
		},
	} {
		r.must(os.WriteFile(file, []byte(secret), 0o600))
		r.clock.Advance(settings.FileCheckMs * time.Millisecond)
		c, header := r.dial(), "Authorization: Bearer "+r.token(subject, time.Minute, "kv://**")
		for range 2 {
			c.send("POST kv.get", getKey, header).expect(200)
		}
		withdraw()
		c.send("POST kv.get", getKey, header).expect(401, subject)
	}
}

func TestSignInIsAuditedOnceForEachConnectionAndToken(t *testing.T) {
	r := start(t, "--auth", "token", "--audit")
	ada, bob := r.token("ada", time.Minute, "kv://**"), r.token("bob", time.Minute, "kv://**")
	for range 2 {
		c := r.dial()
		for _, token := range []string{ada, ada, bob, ada, bob} {
			c.send("POST kv.get", getKey, "Authorization: Bearer "+token).expect(200)
		}
	}
	r.broker.Close()
	if log := r.log.String(); strings.Count(log, "sign_in") != 4 || strings.Count(log, "subject=bob") != 2 {
		t.Errorf("the audit is\n%s", log)
	}
}
