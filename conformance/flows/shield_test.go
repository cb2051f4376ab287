package flows

import (
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// A cancel that arrives during a clean-up on the shielded flow skips none of it.
func TestShieldedFlow(t *testing.T) {
	eachSDK(t, func(t *testing.T, s sdk) {
		x := startSite(t, s)
		x.startWorker(t)
		closeBox := step("close").viaShielded()
		t.Run("a cancel during a wait", func(t *testing.T) {
			j := x.start(t, nil, wait("flushed").viaShielded(), nap("grace").viaShielded(), closeBox)
			j.waitsFor("flushed")
			j.cancel()
			j.signal("flushed", "yes")
			j.completes("close", "flushed=yes")
		})
		t.Run("a cancel during first", func(t *testing.T) {
			j := x.start(t, nil, guard(first("yes", "no").viaShielded(), closeBox, step("tool")).catch(step("report")))
			j.waitsFor("first:no")
			j.cancel()
			j.signal("no", "way")
			j.endsCancelled("close report", "no=way, close=close1, cancelled")
		})
		t.Run("a cancel before a send", func(t *testing.T) {
			released := make(chan struct{})
			child, body := x.add(succeed, scope(nap("grace"), step("archive")))
			j := x.start(t, behaviours{"flush": blockedUntil(released)},
				step("flush").viaShielded(), send("pack", body).viaShielded(), wait("pack").viaShielded(), results("pack"), closeBox)
			j.awaitCall("flush")
			j.cancel()
			close(released)
			j.completes("flush close", "flush=flush1, pack=, pack=completed")
			equal(t, child.effects(), "archive")
		})
		t.Run("a cancel while a child runs", func(t *testing.T) {
			released := make(chan struct{})
			child, body := x.add(behaviours{"archive": blockedUntil(released)}.answer, scope(step("archive"), step("index")))
			j := x.start(t, nil, guard(send("pack", body).viaShielded(), wait("pack").viaShielded(), step("tool")).catch(closeBox))
			(&job{record: child, t: t, site: x}).awaitCall("archive")
			j.cancel()
			close(released)
			j.endsCancelled("close", "pack=, cancelled")
			equal(t, child.effects(), "archive index")
		})
		t.Run("a wait beside a step that is cancelled", func(t *testing.T) {
			running := make(chan struct{})
			thinks := func(c call) answer {
				close(running)
				return hang(c)
			}
			branches := allOf([]Op{step("think")}, []Op{step("ask"), wait("approval").within(time.Hour).viaShielded()})
			j := x.start(t, behaviours{"think": thinks, "ask": blockedUntil(running)}, guard(branches).catch(closeBox).rethrow())
			j.await(func(fitz.QueueJobRecord) bool { return j.steps() != "" })
			j.cancel()
			equal(t, j.end().State, fitz.QueueJobStateCancelled)
			equal(t, j.callsOf("close"), 1)
		})
	})
}
