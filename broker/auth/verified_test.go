package auth_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/auth"
)

// countingGate counts the checks of a gate, and has the version that its test gives it.
type countingGate struct {
	auth.Gate
	checks  int
	version uint64
}

func (g *countingGate) Version() uint64 { return g.version }

func (g *countingGate) Check(proved auth.Identity, token []byte) (auth.Admission, auth.Reason) {
	g.checks++
	return g.Gate.Check(proved, token)
}

func TestTokenIsVerifiedAgainOnlyIfItsAnswerMayDiffer(t *testing.T) {
	gate, other := &countingGate{Gate: open(t, config())}, &countingGate{Gate: open(t, config())}
	verified, valid := auth.NewVerified(1<<20), hs256(t, claims(nil))
	expect := func(why string, checks int, g *countingGate, proved auth.Identity, token string, at time.Time) {
		t.Helper()
		g.checks = 0
		if admission, reason := verified.Check(g, proved, []byte(token), at); g.checks != checks || (reason == "") != (admission.Access != nil) {
			t.Errorf("%s: %d checks, %+v, %q", why, g.checks, admission, reason)
		}
	}
	var nobody auth.Identity
	expect("first", 1, gate, nobody, valid, now)
	expect("again", 0, gate, nobody, valid, now.Add(59*time.Second))
	expect("another listener", 1, other, nobody, valid, now)
	expect("another certificate", 1, gate, auth.Identity{Key: "k"}, valid, now)
	for range 2 {
		expect("another signature", 1, gate, nobody, valid+"x", now)
	}
	gate.version++
	expect("new keys", 1, gate, nobody, valid, now)
	expect("an earlier time", 1, gate, nobody, valid, now.Add(-time.Second))
	expect("expired", 1, gate, nobody, valid, now.Add(time.Minute))
}

func TestVerifiedTokensHaveALimit(t *testing.T) {
	gate := &countingGate{Gate: open(t, config())}
	var tokens [][]byte
	for i := range 10 {
		tokens = append(tokens, []byte(hs256(t, claims(object{"sub": fmt.Sprint(i)}))))
	}
	for room, leastChecks := range map[int]int{3: 17, 10: 10} {
		verified := auth.NewVerified(int64(room * len(tokens[0])))
		gate.checks = 0
		for _, token := range append(tokens, tokens...) {
			if _, reason := verified.Check(gate, auth.Identity{}, token, now); reason != "" {
				t.Fatal(reason)
			}
		}
		if gate.checks < leastChecks || room == len(tokens) && gate.checks != leastChecks {
			t.Errorf("with room for %d: %d checks", room, gate.checks)
		}
	}
}
