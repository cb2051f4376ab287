package program

import (
	"os"
	"syscall"
	"testing"
)

func TestChildBrokerLeavesCtrlCToItsParent(t *testing.T) {
	input, parent, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer input.Close()
	signals := make(chan os.Signal)
	merged, stop := signalAtEnd(input, signals)
	defer stop()
	signals <- os.Interrupt
	parent.Close()
	if s := <-merged; s != syscall.SIGTERM {
		t.Errorf("the first signal is %v", s)
	}
}
