package httpapi_test

import (
	"bufio"
	"crypto/rand"
	"crypto/rsa"
	"encoding/base64"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/internal/brokertest"
	"github.com/fitzwire/fitz/internal/devtoken"
)

// BenchmarkGetWithJWT alternates between an anonymous kv.get and one with an RS256 JWT and the audit, each on a
// kept-alive connection. jwt/anonymous is the ratio of their median times, which should stay below 1.3.
func BenchmarkGetWithJWT(b *testing.B) {
	must := func(err error) {
		if err != nil {
			b.Fatal(err)
		}
	}
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	must(err)
	keys := filepath.Join(b.TempDir(), "keys.json")
	modulus := base64.RawURLEncoding.EncodeToString(key.N.Bytes())
	must(os.WriteFile(keys, fmt.Appendf(nil, `{"keys":[{"kty":"RSA","kid":"k","e":"AQAB","n":%q}]}`, modulus), 0o600))
	token, err := devtoken.MintKey(key, "k", devtoken.Claims{
		Issuer: "issuer", Subject: "ada", Audience: []string{"fitz"}, Expires: time.Now().Add(time.Hour), Family: "dev",
		Permissions: []string{"kv://a/**#read", "queue://a/**#send"},
	})
	must(err)

	// connect starts a broker, and returns a function that times one request.
	connect := func(header string, args ...string) func() time.Duration {
		args = append(args, "--http-api", "--storage=memory", "--tcp=127.0.0.1:0", "--http=127.0.0.1:0", "--admin=127.0.0.1:0")
		server, err := broker.Start(b.Context(), brokertest.Load(b, args...), broker.WithLog(slog.New(slog.NewTextHandler(io.Discard, nil))))
		must(err)
		b.Cleanup(server.Close)
		conn, err := net.Dial("tcp", server.Addresses()["http"])
		must(err)
		b.Cleanup(func() { _ = conn.Close() })
		const format = "POST /v1/kv.get HTTP/1.1\r\nHost: localhost\r\n%sContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s"
		request, in := fmt.Appendf(nil, format, header, len(getKey), getKey), bufio.NewReader(conn)
		return func() time.Duration {
			began := time.Now()
			_, err := conn.Write(request)
			must(err)
			response, err := http.ReadResponse(in, nil)
			must(err)
			if _, err := io.Copy(io.Discard, response.Body); err != nil || response.StatusCode != http.StatusOK {
				b.Fatal(response.Status, err)
			}
			return time.Since(began)
		}
	}
	anonymous := connect("")
	signed := connect("Authorization: Bearer "+token+"\r\n", "--auth=token", "--jwks=issuer="+keys, "--family=dev=1", "--audit")
	var anonymousTimes, signedTimes []time.Duration
	for b.Loop() {
		anonymousTimes = append(anonymousTimes, anonymous())
		signedTimes = append(signedTimes, signed())
	}
	median := func(times []time.Duration) float64 {
		slices.Sort(times)
		return float64(times[len(times)/2])
	}
	b.ReportMetric(median(anonymousTimes), "ns/anonymous")
	b.ReportMetric(median(signedTimes)/median(anonymousTimes), "jwt/anonymous")
}
