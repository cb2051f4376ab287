package config

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/session"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/input"
)

// parseHello reads the setting `hello` (compat.md section 2).
func parseHello(text string) (session.Hello, error) {
	word := strings.ToLower(input.Clean(text))
	switch {
	case word == "immediate":
		return session.Hello{Mode: session.HelloImmediate}, nil
	case isOff(word):
		return session.Hello{Mode: session.HelloOff}, nil
	}
	number, isDelayed := strings.CutPrefix(word, "delayed(")
	number, closed := strings.CutSuffix(number, ")")
	if !isDelayed || !closed {
		return session.Hello{}, fmt.Errorf("hello %q is not immediate, delayed(ms) or off", text)
	}
	ms, err := input.DurationIn(number, time.Millisecond)
	if err != nil || ms < settings.HelloDelayMinMs || ms > settings.HelloDelayMaxMs {
		return session.Hello{}, fmt.Errorf("hello %q: the delay is not a number from %d to %d", text, settings.HelloDelayMinMs, settings.HelloDelayMaxMs)
	}
	return session.Hello{Mode: session.HelloDelayed, Delay: time.Duration(ms) * time.Millisecond}, nil
}

// limits applies the bounds that the operator changes, weakest source first, and checks them against each other.
func (b *builder) limits() {
	set := map[string]string{} // name to place
	apply := func(name, value, from string) {
		n, err := limitValue(name, value)
		if err == nil {
			err = b.config.Limits.Set(name, n)
		}
		if err != nil {
			b.problem(from, "%v", err)
			return
		}
		set[name] = from
	}
	if b.config.Cluster != nil {
		b.config.Limits.HeartbeatMs, b.config.Limits.DrainGraceMs = clusterHeartbeatMs, clusterDrainGraceMs
	}
	for _, l := range b.file.limits {
		apply(l.name, l.value.text, l.value.from)
	}
	if value, from := b.alias(aliasCancelGrace); value != "" {
		apply(aliasCancelGrace, value, from)
	}
	if value, from := b.alias(aliasLossWindow); value != "" {
		apply(aliasLossWindow, value, from)
	}
	if value, from := b.alias(aliasIdleSeconds); value != "" {
		if n, err := input.Number(value); err == nil && n > 0 {
			value = strconv.FormatInt(n, 10) + "000"
		}
		apply(aliasIdleSeconds, value, from)
	}
	s := settings.SettingLimits
	b.pairs(b.items(s.Type, input.Clean(b.env(s.Env)), s.Env), s.Env, apply)
	for _, text := range b.flags.values[s.Flag] {
		b.pairs(b.items(s.Type, input.Clean(text), "--"+s.Flag), "--"+s.Flag, apply)
	}
	if _, own := set["rpc_deadline_ms"]; !own && set["rpc_timeout_ms"] != "" {
		// An operator who sets rpc_timeout_ms limits all calls, also those with a timeout of their own (P-21).
		apply("rpc_deadline_ms", strconv.FormatInt(b.config.Limits.RPCTimeoutMs, 10), set["rpc_timeout_ms"])
	}
	b.config.setLimits = set
	b.queueLimits(set)
	b.checkLimits(set)
}

// removedLimits are those of release 0.5.0 that the spare for started flows has replaced.
var removedLimits = []string{"queue_finishing_bytes_max", "queue_finishing_flows_max", "queue_value_excess_bytes_max"}

// queueResume is a limit whose default applies to fewer clients than the same value does when it is set.
const queueResume = "queue_resume_ms"

// keyedResendMs is how long the SDKs resend a message that has a key (queue_keyed_resend in spec/sdk.yaml).
const keyedResendMs = 10_000

// queueLimits derives the queue limits that follow others, and checks those that the SDKs rely on.
func (b *builder) queueLimits(set map[string]string) {
	l := &b.config.Limits
	_, b.config.QueueResumeSet = set[queueResume]
	if _, own := set["queue_wildcard_queues_max"]; !own {
		// It never falls, because a family keeps its queues when queues_per_family_max is lowered.
		l.QueueWildcardQueuesMax = max(l.QueueWildcardQueuesMax, l.QueuesPerFamilyMax)
	}
	if l.QueueLenientLosses > 1 {
		b.problem(set["queue_lenient_losses"], "limit queue_lenient_losses %d must be 0 or 1", l.QueueLenientLosses)
	}
	if l.QueueKeyLifetimeSecsMax > bounds.QueueKeyLifetimeSecsMax {
		b.problem(set["queue_key_lifetime_secs_max"], "limit queue_key_lifetime_secs_max %d must be at most %d, which is the "+
			"longest that the SDKs send", l.QueueKeyLifetimeSecsMax, bounds.QueueKeyLifetimeSecsMax)
	}
	if l.QueueKeyMs <= keyedResendMs {
		b.warn(set["queue_key_ms"], "limit queue_key_ms %d should be above %d: the SDKs resend a message with a key "+
			"for that long, and it is stored twice if its key has expired", l.QueueKeyMs, keyedResendMs)
	}
}

// The limits that have an alias.
const (
	aliasCancelGrace = "rpc_cancel_grace_ms"
	aliasLossWindow  = "queue_loss_window_ms"
	aliasIdleSeconds = "kv_tx_idle_ms"
)

// longestMs is the longest time that fits a time.Duration.
const longestMs = math.MaxInt64 / int64(time.Millisecond)

// pairs applies NAME=VALUE items.
func (b *builder) pairs(items []string, from string, apply func(name, value, from string)) {
	for _, item := range items {
		name, value, ok := strings.Cut(item, "=")
		if !ok {
			b.problem(from, "%q is not NAME=VALUE", item)
			continue
		}
		apply(strings.TrimSpace(name), strings.TrimSpace(value), from)
	}
}

// leastOf returns the minimum of a limit.
func leastOf(name string) int64 {
	return bounds.All[slices.IndexFunc(bounds.All, func(limit bounds.Bound) bool { return limit.Name == name })].Least
}

// checkLimits refuses combinations that would cut peers which keep to the protocol.
func (b *builder) checkLimits(set map[string]string) {
	l := &b.config.Limits
	for _, name := range []string{"session_idle_ms", "session_read_timeout_ms", "session_write_timeout_ms"} {
		if _, ok := set[name]; ok || set["heartbeat_ms"] == "" || l.HeartbeatMs == 0 {
			continue
		}
		usual, _ := l.Get(name)
		scaled := usual * l.HeartbeatMs / bounds.HeartbeatMs // W-66: they follow the announced heartbeat
		if err := l.Set(name, max(scaled, leastOf(name))); err != nil {
			b.problem(set["heartbeat_ms"], "limit heartbeat_ms %d: %v", l.HeartbeatMs, err)
			return
		}
	}
	below := func(low, high string) {
		a, _ := l.Get(low)
		z, _ := l.Get(high)
		if a >= z {
			b.problem(cmp.Or(set[low], set[high], "limits"), "limit %s %d must be below %s %d", low, a, high, z)
		}
	}
	below("session_read_pause_frames", "session_answer_frames_max") // W-81: a client that reads never meets the answers limit
	below("session_read_pause_bytes", "session_answer_bytes_max")
	// A client gives up a peer that is silent, and what it holds there, after a peer timeout, which follows the heartbeat. Were the broker the
	// first to do so, others could be granted what the client still believes to hold (W-66, L-96).
	if silence := peer.TimeoutMs(l.HeartbeatMs); l.SessionIdleMs <= silence {
		b.problem(cmp.Or(set["session_idle_ms"], set["heartbeat_ms"], "limits"),
			"limit session_idle_ms %d must be above %d, the time after which clients give up on a silent broker with heartbeat_ms %d", l.SessionIdleMs, silence, l.HeartbeatMs)
	}
	below("frame_recv_max", "inbound_total_bytes_max")
	if l.FrameRecvMax > math.MaxInt32 || l.HeartbeatMs > math.MaxUint32 || l.DrainGraceMs > math.MaxUint32 {
		b.problem("limits", "frame_recv_max, heartbeat_ms and drain_grace_ms must fit the 32 bits that they have on the wire")
	}
}
