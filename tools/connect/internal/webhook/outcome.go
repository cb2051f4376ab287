package webhook

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"time"

	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

// unanswered returns what a request without an answer means for its message.
func unanswered(ctx context.Context, failed *url.Error, connected bool) error {
	socket, _ := errors.AsType[*net.OpError](failed.Err)
	switch {
	case ctx.Err() != nil:
		return failed.Err
	case !connected && failed.Timeout(): // the receiver is away, which must use no attempts
		return fmt.Errorf("no connection to the receiver: %w", failed.Err)
	case !connected, socket != nil && socket.Op == "remote error": // TLS 1.3 rejects a certificate after its handshake
		return failed.Err
	case failed.Timeout():
		return kind.Overdue(failed.Err)
	}
	return kind.Overdue(fmt.Errorf("the connection broke before the answer: %w", failed.Err))
}

// outcome returns what an answer means for its message. Only a status that blames the message makes a dead letter,
// so that a wrong URL or secret does not dead-letter a whole queue.
func outcome(answer *http.Response, body func() string, now time.Time) error {
	status := answer.StatusCode
	if status/100 == 2 {
		return nil
	}
	err := fmt.Errorf("the receiver answered %d %s", status, http.StatusText(status))
	wait, asked := retryAfter(answer.Header, now)
	if status == http.StatusTooManyRequests || status == http.StatusServiceUnavailable && asked {
		return kind.Busy(err, wait)
	}
	switch status {
	case http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		// A gateway reports the receiver's crash or timeout as it does an outage, so the work may have been done.
		return kind.Overdue(err)
	case http.StatusUnauthorized, http.StatusPaymentRequired, http.StatusMethodNotAllowed, http.StatusProxyAuthRequired, http.StatusGone:
		return kind.Deny(err)
	case http.StatusForbidden, http.StatusNotFound, http.StatusRequestTimeout, http.StatusConflict, http.StatusTooEarly:
		return kind.Retry(err)
	}
	switch status / 100 {
	case 3:
		return kind.Deny(fmt.Errorf("%w, and redirects are not followed", err))
	case 4:
		if text := body(); text != "" {
			err = fmt.Errorf("%w: %s", err, text)
		}
		return kind.Reject(err)
	}
	return kind.Retry(err)
}

// credential matches whatever has the form of a token, a signature or an encoded password.
var credential = regexp.MustCompile(fmt.Sprintf(`[\w.~+/=%%\\-]{%d,}`, secretBytesMin))

// secretsOf returns the secrets that an endpoint's requests carry. Those that it lacks are empty.
func secretsOf(e *kind.Endpoint) []string {
	secrets := []string{e.Password, e.Extra.(*settings).token, e.Extra.(*settings).hmacSecret}
	if u, err := url.Parse(e.URL); err == nil {
		password, _ := u.User.Password()
		secrets = append(secrets, password, credential.FindString(u.RequestURI())) // many services put one in the path
	}
	return secrets
}

// quotable returns an answer's body for a dead letter's reason. A receiver may echo the request, with its credentials
// and with a producer's guess at them, so words are hidden by their form and never compared with a secret.
func quotable(body []byte, e *kind.Endpoint) string {
	body = bytes.TrimSpace(body)
	secrets := secretsOf(e)
	if len(body) == 0 || cmp.Or(secrets...) == "" {
		return string(body)
	}
	for _, secret := range secrets {
		if credential.FindString(secret) != secret {
			return fmt.Sprintf("its text is not shown, because a secret of the endpoint is not one word of %d characters or more",
				secretBytesMin)
		}
	}
	return credential.ReplaceAllString(string(body), "<hidden>")
}

// retryAfter reads Retry-After, which has seconds or a date. A date counts from the answer's own Date if it has one,
// because the two clocks may differ.
func retryAfter(h http.Header, now time.Time) (wait time.Duration, valid bool) {
	value := h.Get("Retry-After")
	if seconds, err := strconv.ParseUint(value, 10, 32); err == nil || errors.Is(err, strconv.ErrRange) {
		return time.Duration(seconds) * time.Second, true
	}
	until, err := http.ParseTime(value)
	if err != nil {
		return 0, false
	}
	if sent, err := http.ParseTime(h.Get("Date")); err == nil {
		now = sent
	}
	return max(until.Sub(now), 0), true
}
