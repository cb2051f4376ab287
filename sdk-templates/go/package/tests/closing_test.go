package tests

import (
	"testing"
	"testing/synctest"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

//
func TestOrderlyCloseFreesAReceivedJobOfAGroup(t *testing.T) {
	for how, shutdown := range shutdowns {
		t.Run(how, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := fitztest.Start(t)
				c, next := connect(t, b, withoutWarnings(t)), connect(t, b).Queue()
				id := sendJob(t, c.Queue(), &fitz.SendOptions{Group: "g"})
				receiveJob(t, c.Queue())
				must(t, shutdown(t.Context(), c))
				synctest.Wait()
				if m := receiveJob(t, next); m.ID != id {
					t.Errorf("job %d follows", m.ID)
				}
			})
		})
	}
}

//
func TestCloseAfterALostConnectionLeavesAReceivedJobReserved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := fitztest.Start(t)
		c := connect(t, b)
		id := sendJob(t, c.Queue(), &fitz.SendOptions{Group: "g"})
		receiveJob(t, c.Queue())
		b.Network().Cut()
		synctest.Wait()
		must(t, c.Close())
		if r := recordOf(t, connect(t, b).Queue(), id); r.State != fitz.QueueJobStateRunning {
			t.Errorf("%+v", r)
		}
	})
}
