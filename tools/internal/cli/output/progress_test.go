package output

import (
	"testing"
	"time"
)

func TestProgressLine(t *testing.T) {
	for total, want := range map[uint64]string{
		0:       "sending 1.0 MiB, 512.0 KiB/s",
		4 << 20: "sending [######                  ]  25% of 4.0 MiB, 512.0 KiB/s",
		1 << 10: "sending [########################] 100% of 1.0 KiB, 512.0 KiB/s",
	} {
		if got := progressLine("sending", 1<<20, total, 2*time.Second); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
