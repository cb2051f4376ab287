package cli

import "testing"

func TestShortAddressWithTheWebSocketPortStillReachesTCP(t *testing.T) {
	for given, want := range map[broker]string{
		{URL: "h:4190"}:                   "fitz://h:4190,ws://h:4190",
		{URL: ":4190/"}:                   "fitz://localhost:4190,ws://localhost:4190",
		{URL: "h:4190", CAFile: "ca.pem"}: "h:4190",
		{URL: "h:4190/ws"}:                "h:4190/ws",
		{URL: "ws://h:4190"}:              "ws://h:4190",
		{URL: "h:4191"}:                   "h:4191",
	} {
		if got := given.address(); got != want {
			t.Errorf("%+v: got %q, want %q", given, got, want)
		}
	}
}
