//go:build unix

package webhook

import (
	"bytes"
	"errors"
	"io"
	"net"
	"net/http"
	"testing"

	"github.com/fitzwire/fitz/tools/connect/internal/connecttest"
	"github.com/fitzwire/fitz/tools/connect/internal/kindtest"
)

// BenchmarkWebhook uses one address, at which either the runner or a receiver that only counts is listening.
func BenchmarkWebhook(b *testing.B) {
	const token = "a-token-for-the-benchmark"
	address := connecttest.Address(b)
	kindtest.Measure(b, kindtest.System{
		Kind: "webhook", Messages: 40_000,
		Endpoint: `listen: "` + address + `", token: ` + token, SinkEndpoint: `url: "http://` + address + `"`,
		Produce: func(_ string, n int) {
			transport := &http.Transport{MaxIdleConnsPerHost: kindtest.InFlight, MaxConnsPerHost: kindtest.InFlight}
			defer transport.CloseIdleConnections()
			kindtest.Parallel(b, n, kindtest.InFlight, func(int) error {
				request, err := http.NewRequest(http.MethodPost, "http://"+address, bytes.NewReader(kindtest.Body))
				if err != nil {
					return err
				}
				request.Header.Set("Authorization", "Bearer "+token)
				response, err := transport.RoundTrip(request)
				if err != nil {
					return err
				}
				defer response.Body.Close()
				if response.StatusCode != http.StatusAccepted {
					return errors.New(response.Status)
				}
				return nil
			})
		},
		Subscribe: func(string) func(int) {
			listener, err := net.Listen("tcp", address)
			kindtest.Check(b, err)
			arrivals := kindtest.NewArrivals()
			receiver := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				io.Copy(io.Discard, r.Body)
				w.WriteHeader(http.StatusAccepted)
				arrivals.Add()
			})}
			go receiver.Serve(listener)
			b.Cleanup(func() { receiver.Close() })
			return func(n int) {
				arrivals.Await(b, n)
				listener.Close() // the last answers still use their connections
			}
		},
	})
}
