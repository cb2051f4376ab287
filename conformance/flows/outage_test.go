package flows

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/fitzwire/fitz/conformance/brokerproc"
	"github.com/fitzwire/fitz/conformance/oracle"
	"github.com/fitzwire/fitz/conformance/proxy"
	"github.com/fitzwire/fitz/conformance/trace"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

// linkedSite is a site whose worker reaches the broker through a proxy.
type linkedSite struct {
	*site
	spec *oracle.Spec
	link *proxy.Proxy
}

func startLinkedSite(t *testing.T, s sdk) linkedSite {
	spec, err := oracle.Load(os.DirFS(filepath.Join(root, "spec")))
	check(t, err)
	x := startSite(t, s)
	link, err := proxy.Start(spec, func(string) string { return x.broker.Address(brokerproc.TCP) }, proxy.Options{})
	check(t, err)
	t.Cleanup(func() { _ = link.Close() })
	x.startWorkerAt(t, link.URL("tcp"))
	return linkedSite{x, spec, link}
}

// rejectOnce answers the first request for a step with a transient error.
func (x linkedSite) rejectOnce(message, step string) *proxy.Rule {
	full, _ := x.spec.Error("QUEUE_FULL")
	forStep := func(e trace.Entry) bool { return e.Value()["name"] == step }
	return x.link.Answer(proxy.Filter{Dir: oracle.Up, Message: message, Match: forStep, Count: 1},
		func(oracle.Record) []oracle.Record {
			value := oracle.Value{"code": full.Number, "message": "full"}
			return []oracle.Record{{Message: message, Form: oracle.Refusal, Value: value}}
		})
}

// A request or a reply is lost with its session. The same run resends the request, which takes effect once.
func TestLostRequestsOfAFlowAreResent(t *testing.T) {
	losses := []proxy.Filter{
		{Dir: oracle.Up, Message: "queue.set_step", Count: 1},
		{Dir: oracle.Down, Message: "queue.set_step", Count: 1},
		{Dir: oracle.Down, Message: "queue.enqueue_batch", Count: 1},
		{Dir: oracle.Down, Message: "queue.await_step", Count: 1},
	}
	eachSDK(t, func(t *testing.T, s sdk) {
		x := startLinkedSite(t, s)
		for _, loss := range losses {
			t.Run(loss.String(), func(t *testing.T) { x.losesOnce(t, loss) })
		}
		t.Run("the entry of a running function", x.resendsAnEntry)
	})
}

func (x linkedSite) losesOnce(t *testing.T, loss proxy.Filter) {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	child, open := gate(t)
	lost := x.link.Drop(loss)
	program := scope(step("charge"), send("pack", x.child(child)), wait("pack"), results("pack"), step("end"))
	j := x.send(t, 1, succeed, program) // a last attempt is kept before its handler starts, so it outlasts its session

	check(t, lost.Await(ctx, 1))
	x.link.Reset()
	j.waitsFor("pack")
	equal(t, j.runCount(), 1)
	open()
	j.completes("charge end", "charge=charge1, pack=, pack=completed")
}

// A failover can lose an entry, so a new session sends it again while the function still runs.
func (x linkedSite) resendsAnEntry(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	entries := proxy.Filter{Dir: oracle.Up, Message: "queue.steps", Match: func(e trace.Entry) bool {
		return e.Value()["name"] == "book" && e.Value()["call"] != nil
	}}
	book, open := gate(t)
	j := x.send(t, 1, book, scope(step("book")))
	j.awaitCall("book")
	check(t, x.link.Await(ctx, entries, 1))
	x.link.Reset()
	check(t, x.link.Await(ctx, entries, 2))
	open()
	j.completes("book", "")
}

// A transient error of the scope's own request reaches no catch, and uses no attempt.
func TestInterruptedFlowUndoesNothing(t *testing.T) {
	eachSDK(t, func(t *testing.T, s sdk) {
		x := startLinkedSite(t, s)
		rejections := []*proxy.Rule{x.rejectOnce("queue.set_step", "ship"), x.rejectOnce("queue.await_step", "nap")}
		shipping := x.send(t, 1, succeed, scope(try(step("ship")).catch(step("refund")), step("end")))
		napping := x.send(t, 1, succeed, scope(try(nap("nap")).catch(step("refund")), step("end")))

		r := shipping.await(func(r fitz.QueueJobRecord) bool { return r.State == fitz.QueueJobStateDelayed })
		equal(t, fmt.Sprint(r.State, " ", r.Attempts), "delayed 0")
		shipping.completes("ship ship end", "ship=ship2")
		napping.completes("end", "")
		for _, rejection := range rejections {
			equal(t, rejection.Hits(), 1)
		}
	})
}
