package quictest

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/testenv/localcluster"
)

// schemes are TCP with TLS, which is the baseline, and QUIC.
var schemes = []string{"fitzs", "quic"}

const fileRoute = "queue://acme/bench/files"

// cpu returns the processor time of this process, which is the client, and of the broker together.
func (r *rig) cpu() time.Duration {
	request, err := http.NewRequestWithContext(r.ctx, http.MethodGet, r.Nodes[0].AdminURL()+"/metrics", nil)
	r.must(err)
	request.Header.Set("Authorization", "Bearer "+localcluster.AdminToken)
	response, err := http.DefaultClient.Do(request)
	r.must(err)
	defer response.Body.Close()
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(response.Body)
	r.must(err)
	seconds := families["process_cpu_seconds_total"].GetMetric()[0].GetCounter().GetValue()
	var own syscall.Rusage
	r.must(syscall.Getrusage(syscall.RUSAGE_SELF, &own))
	return time.Duration(seconds*1e9) + time.Duration(own.Utime.Nano()+own.Stime.Nano())
}

// BenchmarkRequests sends lease queries from one client, one at a time and 64 at a time.
func BenchmarkRequests(b *testing.B) {
	for _, callers := range []int{1, 64} {
		for _, scheme := range schemes {
			b.Run(fmt.Sprintf("callers=%d/%s", callers, scheme), func(b *testing.B) {
				r := newRig(b, 1)
				c := r.connect(r.url(scheme, r.startSingle("--storage", "memory")))
				const each = 100
				before := r.cpu()
				for b.Loop() {
					var running sync.WaitGroup
					for range callers {
						running.Go(func() {
							for range each {
								if _, err := c.Lease().Query(r.ctx, "lease://acme/bench/a"); err != nil {
									b.Error(err)
								}
							}
						})
					}
					running.Wait()
				}
				requests := float64(b.N * callers * each)
				b.ReportMetric(requests/b.Elapsed().Seconds(), "requests/s")
				b.ReportMetric(float64((r.cpu()-before).Microseconds())/requests, "cpu-µs/request")
			})
		}
	}
}

// BenchmarkDownload reads one file again and again, so that the broker's storage stays the same size.
func BenchmarkDownload(b *testing.B) {
	for _, scheme := range schemes {
		b.Run(scheme, func(b *testing.B) {
			r := newRig(b, 1)
			c := r.connect(r.url(scheme, r.startSingle("--storage", "memory")))
			const size = 16 << 20
			file, err := c.Upload(r.ctx, fileRoute, bytes.NewReader(make([]byte, size)))
			r.must(err)
			b.SetBytes(size)
			before := r.cpu()
			for b.Loop() {
				r.must(c.Download(r.ctx, file, io.Discard))
			}
			b.ReportMetric((r.cpu()-before).Seconds()*1e9/float64(b.N*size), "cpu-s/GB")
		})
	}
}

// abandoned is the source of an upload that fails after some megabytes, so that the broker drops it.
type abandoned struct {
	left  int
	total *atomic.Int64
}

func (s *abandoned) Read(p []byte) (int, error) {
	if s.left <= 0 {
		return 0, io.ErrNoProgress
	}
	s.left -= len(p)
	s.total.Add(int64(len(p)))
	return len(p), nil
}

// BenchmarkRenewalsDuringAnUpload renews a lease, one renewal at a time, while the same client uploads through a relay
// that loses packets in both directions. The relays differ: see tcpRelay. Neither adds delay.
func BenchmarkRenewalsDuringAnUpload(b *testing.B) {
	for _, loss := range []int{0, 2} {
		for _, scheme := range schemes {
			b.Run(fmt.Sprintf("loss=%d%%/%s", loss, scheme), func(b *testing.B) {
				r := newRig(b, 1)
				address := r.startSingle("--storage", "memory")
				if scheme == "quic" {
					relay := r.relay(address)
					relay.Lose(loss)
					address = relay.Address()
				} else {
					address = r.tcpRelay(address, loss)
				}
				r.measureRenewals(b, r.connect(r.url(scheme, address)))
			})
		}
	}
}

func (r *rig) measureRenewals(b *testing.B, c *fitz.Client) {
	lease, err := c.Lease().Acquire(r.ctx, "lease://acme/bench/a", time.Minute, &fitz.AcquireOptions{ManualRenew: true})
	r.must(err)
	ctx, cancel := context.WithCancel(r.ctx)
	var uploading sync.WaitGroup
	defer uploading.Wait()
	defer cancel()
	var uploaded atomic.Int64
	uploading.Go(func() {
		for ctx.Err() == nil {
			_, err := c.Upload(ctx, fileRoute, &abandoned{64 << 20, &uploaded})
			if ctx.Err() == nil && fitz.CodeOf(err) != fitz.CodeAttachmentAborted {
				b.Errorf("upload: %v", err)
				return
			}
		}
	})
	var took []time.Duration
	for b.Loop() {
		began := time.Now()
		r.must(lease.Extend(r.ctx, time.Minute))
		took = append(took, time.Since(began))
	}
	slices.Sort(took)
	b.ReportMetric(took[len(took)/2].Seconds()*1e3, "p50-ms")
	b.ReportMetric(took[len(took)*99/100].Seconds()*1e3, "p99-ms")
	b.ReportMetric(float64(uploaded.Load())/1e6/b.Elapsed().Seconds(), "upload-MB/s")
}
