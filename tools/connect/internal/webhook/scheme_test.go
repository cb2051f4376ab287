//go:build unix

package webhook

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/internal/testenv/testtool"
	"github.com/fitzwire/fitz/tools/connect/internal/connecttest"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
	"github.com/fitzwire/fitz/tools/connect/internal/kindtest"
)

const (
	signingSecret = "whsec_MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3"
	otherSecret   = "whsec_NzY1NDMyMTBmZWRjYmE5ODc2NTQzMjEw"
	eventBody     = `{"id":"evt_1","event_id":"Ev1","object":"event","text":"é"}`
)

// signedBy returns the headers of a sender's request. TestLibrariesAgree checks them.
func signedBy(scheme, secret, body string, at time.Time) headers {
	key, now := []byte(secret), strconv.FormatInt(at.Unix(), 10)
	mac := func(prefix string) []byte {
		h := hmac.New(sha256.New, key)
		h.Write([]byte(prefix + body))
		return h.Sum(nil)
	}
	encode := base64.StdEncoding.EncodeToString
	switch scheme {
	case "github":
		return headers{"x-hub-signature-256": fmt.Sprintf("sha256=%x", mac("")), "x-github-delivery": "delivery-1"}
	case "stripe": // with the signature of a previous secret first
		return headers{"stripe-signature": fmt.Sprintf("t=%s,v1=%x,v1=%x,v0=00", now, mac("old"), mac(now+"."))}
	case "slack":
		return headers{"x-slack-signature": fmt.Sprintf("v0=%x", mac("v0:"+now+":")), "x-slack-request-timestamp": now}
	case "shopify":
		return headers{
			"x-shopify-hmac-sha256": encode(mac("")), "x-shopify-webhook-id": "hook-1", "x-shopify-topic": "orders/create",
			"x-shopify-shop-domain": "shop.test", "x-shopify-api-version": "2026-01",
		}
	}
	key, _ = base64.StdEncoding.DecodeString(strings.TrimPrefix(secret, "whsec_"))
	signatures := "v1," + encode(mac("old")) + " v1a,AAAA v1," + encode(mac("msg_1."+now+"."))
	return headers{"webhook-signature": signatures, "webhook-id": "msg_1", "webhook-timestamp": now}
}

// signedRequest is also the input of testdata/senders/senders.mjs.
type signedRequest struct {
	Scheme  string  `json:"scheme"`
	Secret  string  `json:"secret"`
	Body    string  `json:"body"`
	Headers headers `json:"headers"`
	Now     int64   `json:"now"`

	name  string
	valid bool
}

var senders = map[string]struct {
	id     string
	status int
	timed  bool
}{
	"github": {"delivery-1", 202, false}, "stripe": {"evt_1", 202, true}, "slack": {"Ev1", 200, true},
	"shopify": {"hook-1", 200, false}, "standard": {"msg_1", 202, true},
}

func requestsOf(scheme string) (all []signedRequest) {
	add := func(name, secret, body string, age time.Duration, valid bool) {
		signed := signedBy(scheme, secret, eventBody, start.Add(-age))
		all = append(all, signedRequest{scheme, signingSecret, body, signed, start.Unix(), name, valid})
	}
	add("sound", signingSecret, eventBody, 0, true)
	add("changed", signingSecret, eventBody+" ", 0, false)
	add("another secret", otherSecret, eventBody, 0, false)
	add("5 minutes old", signingSecret, eventBody, 300*time.Second, true)
	add("too old", signingSecret, eventBody, 301*time.Second, !senders[scheme].timed)
	return all
}

func openScheme(t *testing.T, scheme, more string) *testPort {
	return openPort(t, connecttest.Address(t), "scheme: "+scheme+", hmac_secret: "+signingSecret+more)
}

func TestSchemesCheckSignatureAndTime(t *testing.T) {
	t.Parallel()
	for scheme, sender := range senders {
		p := openScheme(t, scheme, "")
		early := signedBy(scheme, signingSecret, eventBody, start.Add(301*time.Second))
		for _, r := range append(requestsOf(scheme), signedRequest{Body: eventBody, Headers: early, name: "early", valid: !sender.timed}) {
			a, m := p.exchange("/", r.Body, r.Headers)
			if r.valid && (a.status != sender.status || m.ID != sender.id || !m.SenderKey || string(m.Body) != r.Body) ||
				!r.valid && (a.status != http.StatusUnauthorized || m.Body != nil) {
				t.Errorf("%s, %s: %+v, %+v", scheme, r.name, a, m)
			}
			if signature, kept := m.Headers[p.signatureHeader]; kept {
				t.Errorf("%s: the message has the signature %s, against which a secret can be guessed", scheme, signature)
			}
		}
		p.awaitRejection("401, the signature does not match")
		if sender.timed {
			p.awaitRejection("401, the signed time is not within 5m0s")
		}
	}
}

func TestKeyHeaderReplacesTheSendersID(t *testing.T) {
	t.Parallel()
	with := signedBy("stripe", signingSecret, eventBody, start)
	with["Mine"] = "1"
	if _, m := openScheme(t, "stripe", ", key_header: Mine").exchange("/", eventBody, with); m.ID != "1" {
		t.Errorf("%+v", m)
	}
}

func TestSlackVerifiesItsURL(t *testing.T) {
	t.Parallel()
	p := openScheme(t, "slack", "")
	const challenge = `{"type":"url_verification","challenge":"abc"}`
	for _, c := range []struct {
		body string
		with headers
		want answer
	}{
		{challenge, signedBy("slack", signingSecret, challenge, start), answer{200, "abc"}},
		{challenge, signedBy("slack", otherSecret, challenge, start), answer{status: 401}},
		{challenge, nil, answer{status: 401}},
		{"ssl_check=1&token=t", nil, answer{200, ""}},
	} {
		a, m := p.exchange("/", c.body, c.with)
		if a.status != c.want.status || a.status == 200 && a != c.want || m.Body != nil {
			t.Errorf("%s with %v: %+v, %+v", c.body, c.with, a, m)
		}
	}
	_, one := p.exchange("/", "command=a", signedBy("slack", signingSecret, "command=a", start))
	_, two := p.exchange("/", "command=b", signedBy("slack", signingSecret, "command=b", start))
	if one.ID == "" || one.ID == two.ID {
		t.Errorf("two commands have the keys %q and %q", one.ID, two.ID)
	}
}

func TestInvalidSchemes(t *testing.T) {
	for endpoint, want := range map[string]string{
		"listen: 'a.test:1', scheme: github, token: " + token:         "hmac_secret: missing",
		"listen: 'a.test:1', scheme: standard, hmac_secret: " + token: "expected whsec_",
		"listen: 'a.test:1', scheme: gitlab, hmac_secret: " + token:   "scheme:",
		"url: 'http://a.test', scheme: stripe, hmac_secret: " + token: "a sink can sign only as standard",
	} {
		kindtest.Direct{Kind: Kind, Endpoint: endpoint}.SinkFails(t, "", want)
	}
}

// sentAsStandard returns the request of a sink that signs as Standard Webhooks.
func sentAsStandard(t *testing.T) signedRequest {
	r, c := newReceiver(t, nil), clock.NewManual(start)
	e := readEndpointOf(t, `url: "http://`+r.address+`", scheme: standard, hmac_secret: `+signingSecret, c)
	sink, err := sinkSpec{contentType: "application/json", clock: c}.Open(t.Context(), e)
	kindtest.Check(t, err)
	defer sink.Close()
	forged := headers{"webhook-id": "other", "webhook-timestamp": "1", "webhook-signature": "v1,AAAA"}
	kindtest.Check(t, sink.Send(kindtest.Context(t), kind.Message{ID: "msg_1", Body: []byte(eventBody), Headers: forged}))
	sent := headers{}
	for name, values := range r.await(eventBody).header {
		sent[strings.ToLower(name)] = strings.Join(values, ", ")
	}
	return signedRequest{"standard", signingSecret, eventBody, sent, start.Unix(), "from the sink", true}
}

func TestSinkSignsAsStandardWebhooks(t *testing.T) {
	t.Parallel()
	sent := sentAsStandard(t).Headers
	for name, want := range signedBy("standard", signingSecret, eventBody, start) {
		if sent[name] != want[strings.LastIndex(want, " ")+1:] {
			t.Errorf("%s is %q, want the last of %q", name, sent[name], want)
		}
	}
}

func TestLibrariesAgree(t *testing.T) {
	if testing.Short() {
		t.Skip("downloads the senders' libraries: ./task test:connectors runs it")
	}
	t.Parallel()
	node := testtool.Require(t, "node")
	dir := testtool.Downloads(t, "senders", func(dir string) *exec.Cmd {
		const install = `cp -R testdata/senders "$1" && cd "$1" && "$2" ci --ignore-scripts`
		return exec.Command("sh", "-c", install, "sh", dir, testtool.Require(t, "npm"))
	})
	script, err := os.ReadFile("testdata/senders/senders.mjs")
	kindtest.Check(t, err)
	requests, ports := []signedRequest{sentAsStandard(t)}, map[string]*testPort{}
	for scheme := range senders {
		requests, ports[scheme] = append(requests, requestsOf(scheme)...), openScheme(t, scheme, "")
	}
	input, err := json.Marshal(requests)
	kindtest.Check(t, err)
	command := exec.Command(node, "--input-type=module", "--eval", string(script))
	command.Dir, command.Stdin, command.Stderr = dir, bytes.NewReader(input), t.Output()
	output, err := command.Output()
	kindtest.Check(t, err)
	var verdicts []struct {
		Valid  bool
		Error  string
		Signed headers
	}
	kindtest.Check(t, json.Unmarshal(output, &verdicts))
	for i, r := range requests {
		if verdicts[i].Valid != r.valid {
			t.Errorf("%s, %s: the library says %+v", r.Scheme, r.name, verdicts[i])
		}
		if verdicts[i].Signed == nil { // those of Slack and Shopify only verify
			continue
		}
		with := maps.Clone(r.Headers)
		maps.Copy(with, verdicts[i].Signed)
		if a, _ := ports[r.Scheme].exchange("/", r.Body, with); a.status != senders[r.Scheme].status {
			t.Errorf("%s: signed by the library with %v: %+v", r.Scheme, with, a)
		}
	}
}
