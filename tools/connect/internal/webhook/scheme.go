package webhook

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// timestampTolerance is how far a signed time may be from the runner's. Stripe, Slack and Standard Webhooks all
// recommend this value.
const timestampTolerance = 5 * time.Minute

// scheme is the way in which a sender signs its requests. Each signs a prefix and the body with HMAC-SHA256.
type scheme struct {
	signatureHeader string
	// parse reads the signature header's value, and the other headers that are signed.
	parse  func(value string, h http.Header) signed
	decode func(signature string) ([]byte, error)
	timed  bool // the prefix includes the time of sending

	// The ID of a delivery is in keyHeader, or if bodyKey is set, in the body.
	keyHeader string
	bodyKey   func(h http.Header, body []byte) string
	// stored is the status of a stored request, if the sender does not take 202.
	stored int
}

// signed is what a request says about its signature.
type signed struct {
	prefix, timestamp string
	signatures        []string // several while the sender rotates its secret
}

// The headers of Standard Webhooks and of Slack that are signed with the body.
const (
	standardID        = "Webhook-Id"
	standardTimestamp = "Webhook-Timestamp"
	slackTimestamp    = "X-Slack-Request-Timestamp"
)

var (
	// plain is the scheme of an endpoint that names none.
	plain  = &scheme{signatureHeader: "X-Hub-Signature-256", parse: parseHub, decode: hex.DecodeString}
	github = &scheme{
		signatureHeader: "X-Hub-Signature-256", parse: parseHub, decode: hex.DecodeString, keyHeader: "X-GitHub-Delivery",
	}
	stripe = &scheme{
		signatureHeader: "Stripe-Signature", decode: hex.DecodeString, timed: true,
		parse: func(value string, _ http.Header) signed {
			timestamp := cmp.Or(labelled(value, ",", "t=")...)
			return signed{timestamp + ".", timestamp, labelled(value, ",", "v1=")}
		},
		bodyKey: func(_ http.Header, body []byte) string { return eventOf(body).ID },
	}
	slack = &scheme{
		signatureHeader: "X-Slack-Signature", decode: hex.DecodeString, timed: true, stored: http.StatusOK,
		parse: func(value string, h http.Header) signed {
			timestamp := h.Get(slackTimestamp)
			return signed{"v0:" + timestamp + ":", timestamp, labelled(value, ",", "v0=")}
		},
		bodyKey: slackKey,
	}
	shopify = &scheme{
		signatureHeader: "X-Shopify-Hmac-Sha256", decode: base64.StdEncoding.DecodeString, stored: http.StatusOK,
		parse:     func(value string, _ http.Header) signed { return signed{signatures: []string{value}} },
		keyHeader: "X-Shopify-Webhook-Id",
	}
	standard = &scheme{
		signatureHeader: "Webhook-Signature", decode: base64.StdEncoding.DecodeString, timed: true, keyHeader: standardID,
		parse: func(value string, h http.Header) signed {
			timestamp := h.Get(standardTimestamp)
			return signed{h.Get(standardID) + "." + timestamp + ".", timestamp, labelled(value, " ", "v1,")}
		},
	}

	schemes = map[string]*scheme{
		"github": github, "stripe": stripe, "slack": slack, "shopify": shopify, "standard": standard,
	}
)

func parseHub(value string, _ http.Header) signed {
	return signed{signatures: labelled(strings.ToLower(value), ",", "sha256=")}
}

// labelled returns the items of a list that start with a label, without it.
func labelled(list, separator, label string) (values []string) {
	for item := range strings.SplitSeq(list, separator) {
		if value, found := strings.CutPrefix(strings.TrimSpace(item), label); found {
			values = append(values, value)
		}
	}
	return values
}

func macOf(key []byte, prefix string, body []byte) []byte {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(prefix))
	mac.Write(body)
	return mac.Sum(nil)
}

// sign adds the signature of a sink's request, whose ID is the same in every attempt.
func (s *settings) sign(h http.Header, id string, body []byte, now time.Time) {
	if s.scheme != standard {
		h.Set(s.signatureHeader, "sha256="+hex.EncodeToString(macOf(s.hmacKeys[0], "", body)))
		return
	}
	h.Set(standardID, id)
	h.Set(standardTimestamp, strconv.FormatInt(now.Unix(), 10))
	var signatures []string
	for _, key := range s.hmacKeys {
		signatures = append(signatures, "v1,"+base64.StdEncoding.EncodeToString(macOf(key, standard.parse("", h).prefix, body)))
	}
	h.Set(s.signatureHeader, strings.Join(signatures, " "))
}

var errSignature = errors.New("the signature does not match hmac_secret and scheme")

// verify returns why a request's signature is not valid at a time. The error quotes nothing of the request.
func (s *settings) verify(h http.Header, body []byte, now time.Time) error {
	given := s.scheme.parse(h.Get(s.signatureHeader), h)
	matches := false
	for _, key := range s.hmacKeys {
		want := macOf(key, given.prefix, body)
		for _, text := range given.signatures {
			signature, err := s.scheme.decode(text)
			matches = matches || err == nil && hmac.Equal(signature, want)
		}
	}
	if !matches {
		return errSignature
	}
	if !s.scheme.timed {
		return nil
	}
	seconds, err := strconv.ParseInt(given.timestamp, 10, 64)
	if err != nil || now.Sub(time.Unix(seconds, 0)).Abs() > timestampTolerance {
		return fmt.Errorf("the signed time is not within %v of the runner's clock", timestampTolerance)
	}
	return nil
}

// event has the members of Stripe's and Slack's JSON bodies that the source uses.
type event struct {
	ID        string `json:"id"`
	EventID   string `json:"event_id"`
	Type      string `json:"type"`
	Challenge string `json:"challenge"`
}

func eventOf(body []byte) (e event) {
	_ = json.Unmarshal(body, &e) // any other body has none of the members
	return e
}

// slackKey returns an event's ID. A command or an interaction has none, and Slack never repeats one, so its key only
// stops a replay.
func slackKey(h http.Header, body []byte) string {
	if id := eventOf(body).EventID; id != "" {
		return id
	}
	return fmt.Sprintf("%s-%x", h.Get(slackTimestamp), sha256.Sum256(body))
}
