package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/tools/connect/internal/fields"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

func allGuarantees() (all []Guarantee) {
	for delivery := range kind.DeliveryNames {
		for level := range kind.LevelNames {
			for duplicates := range kind.DuplicatesNames {
				all = append(all, Guarantee{Delivery: kind.Delivery(delivery), Level: kind.Level(level), Duplicates: kind.Duplicates(duplicates)})
			}
		}
	}
	return all
}

func TestGuaranteeIsTheWeakestPart(t *testing.T) {
	for _, role := range []string{Source, Sink} {
		for queue := kind.Accepted; queue <= kind.Replicated; queue++ {
			for _, foreign := range allGuarantees() {
				for _, required := range allGuarantees() {
					checkAchieved(t, role, queue, foreign, required)
				}
			}
		}
	}
}

func checkAchieved(t *testing.T, role string, queue kind.Level, foreign, required Guarantee) {
	d := Definition{Role: role, Kind: "k", Require: Requirement{Guarantee: required}}
	d.Suppress = required.Duplicates == kind.Suppressed
	g, err := d.Achieved(kind.Proof{Delivery: foreign.Delivery, Level: foreign.Level, Duplicates: foreign.Duplicates}, QueueProof(queue))
	refusal := ""
	if err != nil {
		refusal = err.Error()
	}
	claimsMore := g.Delivery > foreign.Delivery || g.Duplicates > foreign.Duplicates || g.Level > queue || role == Sink && g.Level > foreign.Level
	met := g.Delivery >= required.Delivery && g.Level >= required.Level && g.Duplicates >= required.Duplicates
	foreignIsWeak := foreign.Delivery < required.Delivery || foreign.Duplicates < required.Duplicates || role == Sink && foreign.Level < required.Level
	if claimsMore || met != (err == nil) ||
		strings.Contains(refusal, "the queue") != (queue < required.Level) || strings.Contains(refusal, "the "+role+" (k)") != foreignIsWeak {
		t.Fatalf("%s of %v, queue %v, required %v: %v, %v", role, foreign, queue, required, g, err)
	}
}

func TestSuppressionNamesItsWindow(t *testing.T) {
	const unknown, day = 0, 24 * time.Hour
	for _, c := range []struct {
		role                     string
		required, usual, longest time.Duration // usual is the window of a source's broker, or of a sink's server
		want                     string
	}{
		{Source, 0, 90 * time.Second, day, "duplicates suppressed within 90s"},
		{Source, 0, unknown, 0, "duplicates suppressed within an unknown window"},
		{Source, time.Minute, 2 * time.Minute, day, "duplicates suppressed within 2m"},
		{Source, day, 2 * time.Minute, day, "duplicates suppressed within 1d"},
		{Source, day + time.Hour, 2 * time.Minute, day, "require.window is 25h, but the queue cannot promise that: WHY"},
		{Source, time.Minute, unknown, 0, "require.window is 1m, but the queue cannot promise that: WHY"},
		{Sink, 0, 1500 * time.Millisecond, day, "duplicates suppressed within 1500ms"},
		{Sink, time.Hour, time.Hour, 0, "duplicates suppressed within 1h"},
		{Sink, time.Hour, unknown, day, "duplicates suppressed within an unknown window"},
		{Sink, day, time.Hour, day, "require.window is 1d, but the sink (k) suppresses duplicates only within 1h"},
	} {
		d := Definition{Role: c.role, Kind: "k", Require: Requirement{Guarantee: Guarantee{Duplicates: kind.Suppressed, Window: c.required}}}
		d.Suppress = true
		foreign, queue := kind.Proof{Duplicates: kind.Suppressed}, QueueProof(kind.Stored)
		queue.Window, queue.LongestWindow, queue.WhyWindow = c.usual, c.longest, "WHY"
		if c.role == Sink {
			foreign.Window, queue.Window = c.usual, 7*day
		}
		g, err := d.Achieved(foreign, queue)
		got := g.String()
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

// claimingSink is a kind of sink of which only the claim is asked.
type claimingSink struct{ kind.SinkSpec }

func (claimingSink) Claim() kind.Proof { return kind.Proof{Assumes: "claimed"} }

func TestStatusHasWhatOnlyTheConnectionAssumes(t *testing.T) {
	d := Definition{Role: Sink, Sink: claimingSink{}}
	for assumes, want := range map[string]string{"": "", "claimed": "", "found": "found"} {
		g, err := d.Achieved(kind.Proof{Assumes: assumes}, QueueProof(kind.Stored))
		s := adminapi.Connector{Assumes: "of the last connection"}
		g.Describe(&s)
		if err != nil || s.Assumes != want {
			t.Errorf("%q: %q, %v", assumes, s.Assumes, err)
		}
	}
}

func TestPublicTextHasNoAddressOrSecret(t *testing.T) {
	dir := t.TempDir()
	for name, content := range map[string]string{
		"secret":      "from-a-file\r\n",
		"runner.yaml": "endpoints: {e: {kind: k, url: 'x://me:in%40url@db.internal:99/path', password_file: secret, queues: 'queue://a/**'}}",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	r, err := ReadRunner(filepath.Join(dir, "runner.yaml"), []kind.Kind{{Name: "k", Endpoint: func(*fields.Map, *kind.Endpoint) {}}})
	if err != nil {
		t.Fatal(err)
	}
	if got := r.WithoutSecrets("bad password from-a-file or in@url"); got != "bad password <secret> or <secret>" {
		t.Errorf("the log has %s", got)
	}
	for text, want := range map[string]string{
		"no stream from-a-file or in@url":         "no stream from-a-file or in@url", // a right guess looks like a wrong one
		`dial "x://db.internal:99/path" failed`:   `dial "<address>" failed`,
		"lookup db.internal on 10.0.0.2:53: none": "lookup <address> on <address>: none",
		"read [::1]:5->[fe80::1%eth0]:6: reset":   "read <address>-><address>: reset",
		"queue://a/b/c is full":                   "queue://a/b/c is full",
	} {
		if got := r.Public(text); got != want {
			t.Errorf("%s: %s", text, got)
		}
	}
}
