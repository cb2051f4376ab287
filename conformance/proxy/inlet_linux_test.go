package proxy_test

import (
	"net"
	"testing"

	"github.com/fitzwire/fitz/conformance/proxy"
)

// Settle covers connections and bytes that are still in the kernel, however late the proxy's goroutines run.
func TestSettleCoversWhatHasArrived(t *testing.T) {
	r := newRig(t, proxy.TCP, proxy.Options{})
	r.proxy.Drop(proxy.Filter{Name: "all"})
	settle := func() {
		t.Helper()
		if err := r.proxy.Settle(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	frame := []byte{0, 0, 0, 3, 0xfe, 0, 0} // any frame will do, since none is delivered
	for range 20 {
		before := r.proxy.Connections()
		conn, err := net.Dial("tcp", r.proxy.Address(proxy.TCP))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		settle()
		if r.proxy.Connections() != before+1 {
			t.Fatal("settled before the connection was accepted")
		}
		for range 20 {
			mark := r.proxy.Trace().Mark()
			if _, err := conn.Write(frame); err != nil {
				t.Fatal(err)
			}
			settle()
			if r.proxy.Trace().Mark() == mark {
				t.Fatal("settled before the frame was recorded")
			}
		}
	}
}
