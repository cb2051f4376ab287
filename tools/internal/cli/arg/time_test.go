package arg

import (
	"testing"
	"time"
)

// L-102: only whole seconds within the bounds.
func TestCheckSeconds(t *testing.T) {
	for d, ok := range map[time.Duration]bool{
		time.Second: true, 30 * time.Second: true, 0: false, 1500 * time.Millisecond: false, -time.Second: false, 31 * time.Second: false,
	} {
		if err := CheckSeconds("ttl", d, time.Second, 30*time.Second); (err == nil) != ok {
			t.Errorf("%v: %v", d, err)
		}
	}
}
