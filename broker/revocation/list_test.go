package revocation_test

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/revocation"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

var mailer = revocation.Target{Family: 1, Claim: revocation.Subject, Value: "mailer"}

func loaded(t *testing.T, w *storetest.World) *revocation.List {
	t.Helper()
	l := revocation.New(w.Store, w.Clock)
	if err := l.Load(); err != nil {
		t.Fatal(err)
	}
	return l
}

func add(t *testing.T, l *revocation.List, target revocation.Target, d time.Duration) {
	t.Helper()
	if _, err := l.Add(target, d); err != nil {
		t.Fatal(err)
	}
}

func TestRevocationSurvivesAPowerCutAndARestore(t *testing.T) {
	w := storetest.New(t, storetest.Options{Families: 2})
	l := loaded(t, w)
	add(t, l, mailer, 0)
	add(t, l, revocation.Target{Family: 2, Claim: revocation.TokenID, Value: "a\x00b"}, time.Hour)
	expect := func() {
		t.Helper()
		l = loaded(t, w)
		if !l.Revoked(1, "mailer", "") || !l.Revoked(2, "anyone", "a\x00b") {
			t.Error("a revocation is lost")
		}
		if l.Revoked(2, "mailer", "") || l.Revoked(1, "other", "mailer") || l.Revoked(2, "a\x00b", "a") || l.Revoked(1, "", "") {
			t.Error("another family, claim or value is revoked")
		}
	}
	w.PowerCut(time.Second)
	expect()
	var backup bytes.Buffer
	if err := w.Store.Backup(t.Context(), &backup); err != nil {
		t.Fatal(err)
	}
	w.Restore(backup.Bytes())
	expect()
	if summary, _ := l.Check(); summary != "access: 2 revocations" {
		t.Error(summary)
	}
	if found, err := l.Remove(mailer); !found || err != nil || l.Revoked(1, "mailer", "") {
		t.Errorf("removed: %t, %v", found, err)
	}
	w.PowerCut(time.Second)
	if loaded(t, w).Revoked(1, "mailer", "") {
		t.Error("the removal is lost")
	}
}

func TestRevocationEndsButIsNeverShortened(t *testing.T) {
	w := storetest.New(t, storetest.Options{Memory: true})
	l := loaded(t, w)
	for _, d := range []time.Duration{time.Minute, time.Hour, time.Second} {
		add(t, l, mailer, d)
	}
	w.Clock.Advance(time.Hour - time.Millisecond)
	if !l.Revoked(1, "mailer", "") {
		t.Error("it has ended early")
	}
	w.Clock.Advance(time.Millisecond)
	if all, _ := l.InForce(1); l.Revoked(1, "mailer", "") || len(all) != 0 {
		t.Errorf("it has not ended: %v", all)
	}
	for _, d := range []time.Duration{time.Minute, 0, time.Second} {
		add(t, l, mailer, d)
	}
	w.Clock.Advance(time.Hour)
	if !loaded(t, w).Revoked(1, "mailer", "") {
		t.Error("a revocation without an end has ended")
	}
}

func TestLimitHasAWayOut(t *testing.T) {
	w := storetest.New(t, storetest.Options{Memory: true, Families: 2})
	var rows store.Batch
	for n := range bounds.RevocationsMax - 1 {
		rows.Set(store.Revocations.Key(1, revocation.TokenID, fmt.Append(nil, n)), store.AppendNumbers(nil, 1, 0))
	}
	w.Store.Submit(store.Change{Batch: rows})
	w.Settle()
	l := loaded(t, w)
	add(t, l, mailer, time.Minute)
	another := revocation.Target{Family: 1, Claim: revocation.Subject, Value: "another"}
	if _, err := l.Add(another, 0); !errors.Is(err, revocation.ErrFull) || l.Revoked(1, "another", "") {
		t.Fatal(err)
	}
	add(t, l, mailer, time.Hour) // an extension needs no room
	add(t, l, revocation.Target{Family: 2, Claim: revocation.Subject, Value: "another"}, 0)
	w.Clock.Advance(time.Hour)
	add(t, l, another, 0)
	if summary, _ := loaded(t, w).Check(); summary != fmt.Sprintf("access: %d revocations", bounds.RevocationsMax+1) {
		t.Errorf("the ended revocation is still stored: %s", summary)
	}
}

func TestQuotaDoesNotStopARevocation(t *testing.T) {
	w := storetest.New(t, storetest.Options{Memory: true, Quotas: store.Quotas{1: 1}})
	l := loaded(t, w)
	add(t, l, mailer, 0)
	if w.Store.For(1).Refusal(store.Adding) == "" {
		t.Fatal("the quota is not reached")
	}
	add(t, l, revocation.Target{Family: 1, Claim: revocation.Subject, Value: "another"}, 0)
}

func TestUnknownFamilyIsRejected(t *testing.T) {
	w := storetest.New(t, storetest.Options{Memory: true})
	if _, err := loaded(t, w).Add(revocation.Target{Family: 2, Claim: revocation.Subject, Value: "x"}, 0); !errors.Is(err, revocation.ErrFamily) {
		t.Error(err)
	}
}

func TestMalformedRowFailsTheStartAndStaysRevokedInASalvage(t *testing.T) {
	w := storetest.New(t, storetest.Options{Memory: true})
	for _, test := range []struct {
		claim   string
		value   []byte
		revoked bool
	}{{"aud", []byte{1, 0}, false}, {revocation.Subject, []byte{0x80}, true}} {
		w.Store.Submit(store.Change{Batch: store.Batch{{Key: store.Revocations.Key(1, test.claim, []byte("mailer")), Value: test.value}}})
		w.Settle()
		if revocation.New(w.Store, w.Clock).Load() == nil {
			t.Errorf("%+v is loaded", test)
		}
		var lost []string
		r := store.NewRepair(w.Borrow(), w.Clock.Wall(), func(line string) { lost = append(lost, line) })
		revocation.Salvage(r)
		if err := r.Finish(); err != nil || len(lost) != 1 || !strings.Contains(lost[0], `"mailer"`) {
			t.Errorf("%q, %v", lost, err)
		}
		if got := loaded(t, w).Revoked(1, "mailer", ""); got != test.revoked {
			t.Errorf("%+v: revoked %t", test, got)
		}
	}
}
