package e2e_test

import (
	"context"
	"io"
	"runtime"
	"testing"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/disk"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/settings"
)

const (
	meteredBytes = 64 << 20
	// meteredGrowth leaves room for the windows of a writer, a pipe and a reader, which all live in this process.
	meteredGrowth = meteredBytes / 2
)

// heapMeter is a source of zeros, or a sink, that notes the largest live heap while meteredBytes pass.
type heapMeter struct {
	passed, samples int
	peak            int64
}

func heapInUse() int64 {
	runtime.GC()
	runtime.GC() // empties the pools
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// Write samples at the first byte, in the middle and at the last.
func (m *heapMeter) Write(p []byte) (int, error) {
	m.passed += len(p)
	if m.passed >= m.samples*meteredBytes/2 {
		m.samples++
		m.peak = max(m.peak, heapInUse())
	}
	return len(p), nil
}

func (m *heapMeter) Read(p []byte) (int, error) {
	if m.passed == meteredBytes {
		return 0, io.EOF
	}
	p = p[:min(len(p), meteredBytes-m.passed)]
	clear(p)
	return m.Write(p)
}

// Invariant 3: the live heap of a broker and its client does not follow the size of a payload, whether that is stored or piped.
func TestMemoryDoesNotFollowThePayload(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	args := []string{"--tcp", "127.0.0.1:0", "--http", "off", "--admin", "off", "--data-dir", t.TempDir()}
	c, _, err := config.Load(args, func(string) string { return "" }, io.Discard)
	check(err)
	ctx := t.Context()
	b, err := broker.Start(ctx, c, broker.WithDisk(func() (store.Engine, error) {
		return disk.Open(disk.Options{Dir: c.DataDir, Limits: &c.Limits, Fail: func(err error) { panic(err) }})
	}))
	check(err)
	defer b.Close()
	client, err := fitz.Connect(ctx, "fitz://"+b.Addresses()[settings.ListenerTCP.Name])
	check(err)
	defer client.Close()

	const route = "rpc://r/a/sink/run"
	var upload, download, caller heapMeter
	workers := make(chan heapMeter, 1)
	_, err = client.RPC().Serve(ctx, route, func(ctx context.Context, r *fitz.RPCRequest) ([]byte, error) {
		var worker heapMeter
		err := client.Download(ctx, *r.Attachment, &worker)
		workers <- worker
		return nil, err
	}, &fitz.ServeOptions{Attachments: true})
	check(err)
	idle := heapInUse()

	file, err := client.Upload(ctx, "queue://r/a/q", &upload)
	check(err)
	check(client.Download(ctx, file, &download))
	_, err = client.RPC().Call(ctx, route, nil, &fitz.CallOptions{Upload: &caller})
	check(err)
	for name, m := range map[string]heapMeter{"upload": upload, "download": download, "caller": caller, "worker": <-workers} {
		if m.passed != meteredBytes || m.peak-idle > meteredGrowth {
			t.Errorf("%s: the heap has grown by %d MiB while %d bytes passed", name, (m.peak-idle)>>20, m.passed)
		}
	}
}
