package cli

import (
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

func TestAddressesAreCompleted(t *testing.T) {
	secure := security{CAFile: "ca.pem"}
	got := []string{new(security).brokerURL("localhost:4190"), new(security).brokerURL(""), secure.brokerURL("a:4191"), secure.adminURL("a:4192")}
	if want := "ws://localhost:4190 " + fitz.DefaultURL + " fitzs://a:4191 https://a:4192"; strings.Join(got, " ") != want {
		t.Errorf("%q", got)
	}
	if got := new(security).brokerURL("a:4191, b:4190"); got != "fitz://a:4191,ws://b:4190" {
		t.Error(got)
	}
}
