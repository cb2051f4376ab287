package families_test

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/fitzwire/fitz/broker/families"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/disk"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// ST-51
func TestRowsOfAMissingDomainOutlastABackupAndAMove(t *testing.T) {
	t.Parallel()
	rows := map[string]string{"t": "\x07", "vacme/app/gate": "\x00any bytes"}
	expectKept := func(s *site, family uint32) {
		t.Helper()
		for suffix, want := range rows {
			if got, _, err := s.engine.Get(store.DomainRows.Key(family, "255", []byte(suffix))); string(got) != want {
				t.Errorf("%q is %q: %v", suffix, got, err)
			}
		}
		if log := s.log.String(); !strings.Contains(log, `this broker lacks are kept" domain=255 rows=2`) {
			t.Errorf("the rows are not logged:\n%s", log)
		}
	}
	source, target := newSite(t), newSite(t)
	var batch store.Batch
	for suffix, value := range rows {
		batch.Set(store.DomainRows.Key(1, "255", []byte(suffix)), []byte(value))
	}
	source.must(source.engine.Apply([]store.Batch{batch}, true))
	source.restart()
	whole := source.ok(settings.AdminPathBackup, "", nil)
	source.stop()
	source.files = vfs.NewCrashableMem()
	source.must(disk.Restore(source.diskOptions(), bytes.NewReader(whole)))
	if summary := source.check(); !strings.Contains(summary, "domain 255: 2 rows") {
		t.Errorf("the check does not count the rows:\n%s", summary)
	}
	source.start()
	expectKept(source, 1)

	source.ok(freeze, "number=1", nil)
	target.ok(importPath, "number=2&move=true", source.ok(exportPath, "number=1", nil))
	expectKept(target, 2)
	source.ok(drop, "number=1", nil)
	source.fails(thaw, "number=1", nil, "family.empty", "no data")
}

func TestClusterImportsNothingThatAnOlderNodeCannotRead(t *testing.T) {
	w := storetest.New(t, storetest.Options{Memory: true})
	var export bytes.Buffer
	if err := w.Store.For(1).Export(t.Context(), &export); err != nil {
		t.Fatal(err)
	}
	m := families.New(families.Options{Store: w.Store, Format: func() uint64 { return uint64(store.Formats().Latest() - 1) }})
	if _, err := m.Import(t.Context(), 1, families.Import{Input: &export}); !errors.Is(err, families.ErrOldFormat) {
		t.Errorf("got %v", err)
	}
}
