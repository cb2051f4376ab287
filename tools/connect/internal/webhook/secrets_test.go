//go:build unix

package webhook

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/fitz"
	brokersettings "github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/connectors"
	"github.com/fitzwire/fitz/tools/connect/internal/connecttest"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
	"github.com/fitzwire/fitz/tools/connect/internal/kindtest"
)

// replace puts a new file in the place of another, as a secret store does.
func replace(t *testing.T, path, content string) {
	t.Helper()
	kindtest.Check(t, os.Rename(connecttest.File(t, content), path))
}

func TestRunnerReloadsASecretAndSurvivesSIGHUP(t *testing.T) {
	t.Parallel()
	const next = "the-next-token-of-enough-bytes"
	file := connecttest.File(t, token)
	h, runner := startSourceWithRunner(t, fmt.Sprintf("token_file: %q", file), "")
	kindtest.Check(t, syscall.Kill(runner.Pid(), syscall.SIGHUP))
	replace(t, file, next+"\n")
	rotated := headers{"Authorization": "Bearer " + next}
	h.expect(http.StatusAccepted, "new", rotated)
	h.expect(http.StatusUnauthorized, "old", bearer)

	replace(t, file, "short")
	h.Await("the warning", func() bool {
		h.expect(http.StatusUnauthorized, "weak", headers{"Authorization": "Bearer short"})
		return strings.Contains(runner.Log(), "the previous content stays in service")
	})
	h.expect(http.StatusAccepted, "still", rotated)
	answer, err := direct.Get("http://" + h.Metrics + "/metrics")
	kindtest.Check(t, err)
	defer answer.Body.Close()
	if metrics, _ := io.ReadAll(answer.Body); !strings.Contains(string(metrics), `fitz_connect_reload_rejected{endpoint="e"} 1`) {
		t.Errorf("%s", metrics)
	}
	if log := runner.Log(); !strings.Contains(log, "endpoint=e") || !strings.Contains(log, "at least 16 bytes") || strings.Contains(log, next) {
		t.Error(log)
	}
}

// The steps are those of the manual. Senders post throughout, each with the secret that it has at that moment.
func TestSourceSecretsRotateUnderLoad(t *testing.T) {
	t.Parallel()
	const next = "the-next-secret-of-enough-bytes"
	for setting, sign := range map[string]func(secret string) headers{
		"token": func(secret string) headers { return headers{"Authorization": "Bearer " + secret} },
		"password": func(secret string) headers {
			return headers{"Authorization": "Basic " + base64.StdEncoding.EncodeToString([]byte(":"+secret))}
		},
		"hmac_secret": func(secret string) headers {
			return headers{"X-Hub-Signature-256": "sha256=" + hex.EncodeToString(macOf([]byte(secret), "", []byte("body")))}
		},
	} {
		t.Run(setting, func(t *testing.T) {
			t.Parallel()
			first, second := connecttest.File(t, token), connecttest.File(t, "\n")
			p := openPort(t, connecttest.Address(t), fmt.Sprintf("%s_file: %q, second_%[1]s_file: %[3]q", setting, first, second))
			expect := func(accepted []string, rejected ...string) {
				t.Helper()
				p.time.Advance(brokersettings.FileCheckMs * time.Millisecond)
				var answers []<-chan answer
				for _, secret := range slices.Repeat(accepted, 2) {
					answers = append(answers, p.post("/", "body", sign(secret)))
				}
				for left := len(answers); left > 0; {
					batch, err := p.Source().Receive(kindtest.Context(t), left)
					kindtest.Check(t, err)
					kindtest.Check(t, p.Source().Ack(t.Context(), batch))
					left -= len(batch)
				}
				for _, answered := range answers {
					expectStatus(t, answered, http.StatusAccepted)
				}
				for _, secret := range rejected {
					expectStatus(t, p.post("/", "body", sign(secret)), http.StatusUnauthorized)
				}
			}
			expect([]string{token}, next, "")
			replace(t, second, next)
			expect([]string{token, next}, "")
			replace(t, first, next)
			expect([]string{next}, token)
			replace(t, second, "")
			expect([]string{next}, token, "")
		})
	}
}

func TestSinkSignsWithBothSecrets(t *testing.T) {
	const first, second = "whsec_AAAAAAAAAAAAAAAAAAAAAAAA", "whsec_BBBBBBBBBBBBBBBBBBBBBBBB"
	read := func(more string) *settings {
		return readEndpointOf(t, `url: "http://127.0.0.1:1", scheme: standard, `+more, clock.NewManual(start)).Extra.(*settings)
	}
	signed := http.Header{}
	read("hmac_secret: "+first+", second_hmac_secret: "+second).sign(signed, "id", []byte("body"), start)
	for _, secret := range []string{first, second} {
		kindtest.Check(t, read("hmac_secret: "+secret).verify(signed, []byte("body"), start))
	}
}

func TestSourceAndSinkReloadCertificatesAndSecrets(t *testing.T) {
	t.Parallel()
	address := connecttest.Address(t)
	host, _, _ := net.SplitHostPort(address)
	files, next := connecttest.Certificates(t, host), connecttest.Certificates(t, host)
	secret := connecttest.File(t, token)
	p := openPort(t, address, fmt.Sprintf("hmac_secret_file: %q, cert_file: %q, key_file: %q", secret, files.Cert, files.Key))
	sinkTime := clock.NewManual(start)
	e := readEndpointOf(t, fmt.Sprintf(`url: "https://%s", hmac_secret_file: %q, ca_file: %q`, address, secret, files.CA), sinkTime)
	sink, err := sinkSpec{contentType: "text/plain", clock: sinkTime}.Open(t.Context(), e)
	kindtest.Check(t, err)
	defer sink.Close()
	deliver := func(body string) {
		t.Helper()
		ctx, failed := context.WithCancelCause(kindtest.Context(t))
		go func() { failed(sink.Send(ctx, kind.Message{Body: []byte(body)})) }()
		batch, err := p.Source().Receive(ctx, 1)
		if err != nil {
			t.Fatalf("%s: %v", body, context.Cause(ctx))
		}
		kindtest.Check(t, p.Source().Ack(ctx, batch))
		<-ctx.Done()
		sink.Close() // so that the next request needs a handshake
	}
	const interval = brokersettings.FileCheckMs * time.Millisecond
	deliver("at the start")

	kindtest.Check(t, os.Rename(next.Cert, files.Cert))
	p.time.Advance(interval)
	deliver("with a certificate that does not fit its key")

	kindtest.Check(t, os.Rename(next.Key, files.Key))
	kindtest.Check(t, os.Rename(next.CA, files.CA))
	replace(t, secret, "the-next-secret-of-enough-bytes")
	p.time.Advance(interval)
	err = sink.Send(kindtest.Context(t), kind.Message{})
	if _, untrusted := errors.AsType[*tls.CertificateVerificationError](err); !untrusted {
		t.Errorf("a sink with the old authority gets %v", err)
	}
	p.awaitRejection("the TLS handshake failed")
	sinkTime.Advance(interval)
	deliver("with the new files")
}

func TestStatusConfirmsNoGuess(t *testing.T) {
	t.Parallel()
	const wrong = "a-token-of-enough-bites"
	r := newReceiver(t, func(w http.ResponseWriter, body string) {
		w.WriteHeader(http.StatusUnprocessableEntity)
		_, _ = io.WriteString(w, "no order "+body+" for "+token)
	})
	rig := connecttest.NewRig(t, r.endpoint(""))
	rig.Apply(sinkOfE)
	rig.Send(token, wrong)
	rig.StartRunner()
	for _, dead := range rig.AwaitMessages(connecttest.Queue, fitz.QueueMessageStateDead, 2) {
		if !strings.HasSuffix(dead.LastError, "no order <hidden> for <hidden>") {
			t.Errorf("the reason is %q", dead.LastError)
		}
	}
	definition := "name: c\nqueue: " + connecttest.Queue + "\n" + sinkOfE + token + ": 1\n" + wrong + ": 1"
	kindtest.Check(t, rig.Client.KV().Put(t.Context(), connectors.Definitions, connecttest.Name, []byte(definition), nil))
	s := rig.AwaitStatus(func(s adminapi.Connector) bool { return strings.Contains(s.Reason, wrong) })
	if !strings.Contains(s.Reason, token+": unknown setting") {
		t.Errorf("the right guess looks different: %s", s.Reason)
	}
}

func TestAnswerIsQuotedUnlessItCouldShowASecret(t *testing.T) {
	const answer = `{"error":"bad login for dXNlcjphLXRva2VuLW9mLWVub3VnaC1ieXRlcw=="}`
	for endpoint, want := range map[string]string{
		"url: 'http://a.test'":                              answer,
		"url: 'http://user:" + token + "@a.test'":           `{"error":"bad login for <hidden>"}`,
		"url: 'http://a.test/hooks?sig=" + token + "'":      `{"error":"bad login for <hidden>"}`,
		"url: 'http://a.test', token: short":                "its text is not shown",
		"url: 'http://a.test', password: 'a " + token + "'": "its text is not shown",
	} {
		if got := quotable([]byte(answer), readEndpointOf(t, endpoint, clock.System())); !strings.HasPrefix(got, want) {
			t.Errorf("%s: %s", endpoint, got)
		}
	}
}
