package cli

import (
	"cmp"
	"strings"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/sdk"
)

// address returns the address for the SDK, to which HOST:4190 means WebSocket. Without TLS this program tries TCP
// first, because a deployment of 0.3.0 may have its TCP listener on that port.
func (b broker) address() string {
	text := cmp.Or(sdk.CleanAddress(b.URL), fitz.DefaultURL)
	host, found := strings.CutSuffix(strings.TrimSuffix(text, "/"), ":"+sdk.WebSocketPort)
	if !found || strings.ContainsAny(host, "/,@") || b.CAFile+b.ServerName+b.ClientCert+b.ClientKey != "" {
		return text
	}
	endpoint := cmp.Or(host, "localhost") + ":" + sdk.WebSocketPort
	return sdk.Scheme + "://" + endpoint + ",ws://" + endpoint
}
