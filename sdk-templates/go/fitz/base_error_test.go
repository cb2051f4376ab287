package fitz

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
)

// What others say about a token is shown without it, and compares like the error itself (E-03). The end of a context of
// theirs is none of the caller's.
func TestHiddenTokens(t *testing.T) {
	const jwt = "eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiJ3In0.c2lnbmF0dXJl"
	for text, want := range map[string]string{
		"fetch with " + jwt:             "fetch with ...",
		"opaque-token is bad, a is not": "... is bad, a is not",
		"a bad day":                     "a bad day",
	} {
		if got := hide(text, "opaque-token"); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
	if got := hide("a bad day", "a"); got != "a bad day" {
		t.Errorf("%q", got)
	}
	err := local("conn.refused", "...",
		&discreet{"...", fmt.Errorf("%s: %w, %w", jwt, io.ErrNoProgress, context.Canceled)})
	if !errors.Is(err, io.ErrNoProgress) || errors.Is(err, context.Canceled) ||
		strings.Contains(fmt.Sprintf("%v %+v", err, errors.Unwrap(err)), "eyJ") {
		t.Errorf("%+v", err)
	}
}

func TestAddresses(t *testing.T) {
	for text, want := range map[string]address{
		"fitz://h":          {host: "h", hostPort: "h:4191", url: "fitz://h:4191"},
		"tcp://h:1/":        {host: "h", hostPort: "h:1", url: "tcp://h:1"},
		"fitzs://[::1]:2":   {tls: true, host: "::1", hostPort: "[::1]:2", url: "fitzs://[::1]:2"},
		"ws://h":            {websocket: true, host: "h", hostPort: "h:4190", url: "ws://h:4190/ws"},
		"wss://h:3/a%20b/c": {websocket: true, tls: true, host: "h", hostPort: "h:3", url: "wss://h:3/a%20b/c"},
	} {
		if got, err := parseAddress(text); got != want || err != nil {
			t.Errorf("%s: %+v, %v, want %+v", text, got, err, want)
		}
	}
	for _, text := range []string{
		"", "h:1", "http://h", "fitz://", "fitz://h:0", "fitz://h:65536", "fitz://h/secret", "fitz://user:secret@h",
		"ws://h?token=secret", "ws://h#secret",
		"fitz://user:secret@h:x", "fitz://secret@h\x00", "fitz://u:secret@[h",
	} {
		if _, err := parseAddress(text); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: %v", text, err)
		}
	}
}
