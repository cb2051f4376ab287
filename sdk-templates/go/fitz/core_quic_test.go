package fitz

import (
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/sdk"
)

// W-19. This package's tests do not import fitzquic.
func TestQUICAddresses(t *testing.T) {
	pin := "sha256:" + strings.Repeat("ab", 32)
	list, err := parseAddresses("quic://" + pin + "@a,fitzs://b")
	if err != nil || !list[0].quic || !list[0].tls || list[0].pin != pin || list[0].hostPort != "a:"+sdk.TCPPort || list[1].quic {
		t.Errorf("%+v, %v", list, err)
	}
	for url, want := range map[string]string{
		"quic://a,fitz://b":  "must not mix",
		"quic://a/path":      "only scheme, host, port",
		"fitzs://a,quic://b": "needs the import of github.com/fitzwire/fitz/generated/go/fitzquic",
	} {
		if _, err := Connect(t.Context(), url); CodeOf(err) != sdk.CodeConfigInvalid || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", url, err, want)
		}
	}
}
