package families_test

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// idleSource returns a broker whose frozen family 2 has a revocation, and no rows. Its counters, which all families
// share, have reached the returned numbers.
func idleSource(t *testing.T) (source *site, reached [3]uint64) {
	source = newSite(t)
	for range 3 { // each start skips a block of every counter
		source.restart(broker.WithFailover(0))
		reached = source.numbers(1)
	}
	source.ok(settings.AdminPathRevocationAdd, "family=2&claim=sub&value=leaked", nil)
	source.ok(freeze, "number=2", nil)
	return source, reached
}

// expectContinued checks that family 2 has the revocation of idleSource, and continues above its numbers.
func (s *site) expectContinued(reached [3]uint64) {
	s.t.Helper()
	if _, err := s.dial(2, "leaked"); !errors.Is(err, fitz.ErrAuthRejected) {
		s.t.Errorf("the revoked subject: %v", err)
	}
	for i, n := range s.numbers(2) {
		if n <= reached[i] {
			s.t.Errorf("number %d goes from %d to %d", i, reached[i], n)
		}
	}
}

// ST-41, ST-43, ST-45
func TestFamilyWithoutRowsIsImportedAndThawed(t *testing.T) {
	t.Parallel()
	source, reached := idleSource(t)
	export := source.ok(exportPath, "number=2", nil)
	for query, input := range map[string][]byte{
		"number=2&move=true": export, "number=2": export, "number=2&from=2": source.ok(settings.AdminPathBackup, "", nil),
	} {
		s := newSite(t)
		s.restart(broker.WithFailover(0))
		s.ok(freeze, "number=2", nil)
		s.fails(importPath, query, input[:len(input)-1], "import.invalid", "nothing was imported")
		if _, answer := s.request(thaw, "number=2", nil); !bytes.Contains(answer, []byte("repeat the import")) || bytes.Contains(answer, []byte("--empty")) {
			t.Errorf("a thaw after a failed import: %s", answer)
		}
		if answer := s.ok(importPath, query, input); !bytes.Contains(answer, []byte(`"imported_empty":true`)) {
			t.Errorf("%s: %s", query, answer)
		}
		s.restart(broker.WithFailover(0))
		s.ok(thaw, "number=2", nil)
		s.expectContinued(reached)
	}
}

// ST-43
func TestRestoreRejectsAnotherFamilyOfWhichTheBackupHasNothing(t *testing.T) {
	t.Parallel()
	s, _ := idleSource(t)
	whole := s.ok(settings.AdminPathBackup, "", nil)
	s.ok(freeze, "number=3", nil)
	s.fails(importPath, "number=3&from=22", whole, "import.invalid", "no data of tenant 22")
	s.fails(thaw, "number=3", nil, "family.empty", "repeat the import")
	s.ok(importPath, "number=3&from=2", whole) // which has only a revocation
	s.ok(drop, "number=3", nil)
	s.ok(importPath, "number=3", whole) // its own state, which was empty
	s.ok(thaw, "number=3", nil)
}

// ST-43
func TestFamilyWithNothingOrOnlyAPolicyIsImported(t *testing.T) {
	t.Parallel()
	source, target := newSite(t), newSite(t)
	source.must(source.connect(3).Queue().Configure(t.Context(), jobs, &fitz.QueueConfigureOptions{Paused: new(true)}))
	source.hangUp()
	for _, number := range []string{"number=2", "number=3"} {
		source.ok(freeze, number, nil)
		target.ok(freeze, number, nil)
		target.ok(importPath, number+"&move=true", source.ok(exportPath, number, nil))
		target.ok(thaw, number, nil)
	}
	if info, err := target.connect(3).Queue().Info(t.Context(), jobs, nil); err != nil || !info.Policy.Paused {
		t.Errorf("%+v, %v", info, err)
	}
	target.ok(importPath, "number=1", source.ok(exportPath, "number=2", nil)) // which is not frozen, and serves at once
	target.expectContents(1, target.contents(2))
}

// ST-41, ST-43: wherever the power fails, the family can be thawed only with its counters and revocations.
func TestImportWithoutRowsSurvivesAPowerCut(t *testing.T) {
	t.Parallel()
	source, reached := idleSource(t)
	export, s := source.ok(exportPath, "number=2", nil), newSite(t)
	s.restart(broker.WithFailover(0))
	s.ok(freeze, "number=2", nil)
	var survivors []*vfs.MemFS
	s.observe(func([]store.Batch) {
		for _, percent := range []int{0, 100} {
			survivors = append(survivors, s.files.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: percent, RNG: rand.New(rand.NewPCG(1, 2))}))
		}
	})
	s.ok(importPath, "number=2&move=true", export)
	s.observe(nil)
	repeated := 0
	for _, files := range survivors {
		s.stop()
		s.files = files
		s.start(broker.WithFailover(0))
		var status int
		var answer []byte
		s.await("the removal of the import", func() bool {
			status, answer = s.request(thaw, "number=2", nil)
			return !bytes.Contains(answer, []byte("family.busy"))
		})
		if status != 200 {
			repeated++
			s.ok(importPath, "number=2&move=true", export)
			s.ok(thaw, "number=2", nil)
		}
		s.expectContinued(reached)
	}
	if repeated == 0 || repeated == len(survivors) {
		t.Errorf("%d of %d imports were repeated", repeated, len(survivors))
	}
}
