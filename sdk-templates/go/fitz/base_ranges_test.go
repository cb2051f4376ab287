package fitz

import (
	"math"
	"testing"
	"time"
)

func errorOf[T any](_ T, err error) error { return err }

func TestInvalidOptionIsNamedWithItsRange(t *testing.T) {
	for want, err := range map[string]error{
		"Concurrency must be from 1 to 1024, not 1025":  errorOf((&ConsumeOptions{Concurrency: 1025}).complete()),
		"Reservation must be whole seconds, not 1.5s":   errorOf((&ReceiveOptions{Reservation: 1500 * time.Millisecond}).complete()),
		"Attempts must be at least 0, not -1":           errorOf((&StepOptions{Attempts: -1}).complete()),
		"Wait must be at least 0s, not -1s":             errorOf((&HoldOptions{Wait: new(-time.Second)}).complete()),
		"PageSize must be from 1 to 500, not -1":        errorOf((&ListOptions{PageSize: -1}).complete()),
		"Buffer must be from 1 to 65536, not -1":        errorOf((&SubscribeOptions{Buffer: -1}).complete()),
		`InDoubt must be one of [drop resend], not "x"`: errorOf((&OutboxOptions{InDoubt: "x"}).complete()),

		"ReconcileJitter must be from 0 to 0.5, not NaN":          errorOf((&ObserveOptions{ReconcileJitter: math.NaN()}).check()),
		"ReconcileMax must be at least ReconcileMin (5s), not 2s": errorOf((&ObserveOptions{ReconcileMax: 2 * time.Second}).check()),
	} {
		if err == nil || err.Error() != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestLargeBufferIsLoweredToTheMaximum(t *testing.T) {
	o := &SubscribeOptions{Buffer: 1 << 20}
	if all, err := o.complete(); err != nil || all.Buffer != 1<<16 || o.Buffer != 1<<20 {
		t.Errorf("%+v became %+v, %v", o, all, err)
	}
}

func TestValidOptionsOfFrequentCallsAllocateNothing(t *testing.T) {
	allocations := testing.AllocsPerRun(10, func() {
		for _, err := range []error{
			errorOf((&SetOptions{TTL: time.Hour}).complete()),
			errorOf((&StepOptions{Attempts: 1000, Timeout: time.Hour}).complete()),
			errorOf((&RetryOptions{Delay: time.Hour}).complete()),
		} {
			if err != nil {
				t.Error(err)
			}
		}
	})
	if allocations != 0 {
		t.Errorf("%v allocations", allocations)
	}
}
