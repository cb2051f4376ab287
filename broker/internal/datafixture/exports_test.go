package main

import (
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/dev/releases"
)

// firstExportRelease is the first release that can export a family.
const firstExportRelease = "0.3.0"

// An empty broker imports the families that each release has exported, and then has all of their contents. The frozen
// family moves, and the others are copies.
//
//fitz:tier bulky
func TestReleasedExportsImportWhole(t *testing.T) {
	defer failOnError(t)
	for _, release := range must(releases.Since("../../..", firstExportRelease)) {
		t.Run(release.Version, func(t *testing.T) {
			defer failOnError(t)
			fixture, dir := "testdata/export-"+release.Version, filepath.Join(t.TempDir(), "data")
			_, written, _ := readContents(fixture)
			importAll(fixture, dir, written.Add(-time.Hour))

			// Fencing tokens continue, but lease horizons are not imported (ST-45).
			text := must(os.ReadFile(filepath.Join(fixture, "contents.txt")))
			text = regexp.MustCompile(`withheld for \d+ seconds`).ReplaceAll(text, []byte("withheld for 0 seconds"))
			wanted := t.TempDir()
			check(os.WriteFile(filepath.Join(wanted, "contents.txt"), text, 0o600))
			expectContents(t, nil, dir, wanted)
		})
	}
}

// importAll imports a fixture's families as a cluster's leader does, which stores the block of fencing tokens. The wall
// clock is before the writing, so only the exports can make ids and tokens continue.
func importAll(fixture, dir string, wall time.Time) {
	b := startLifetime(dir, broker.WithClock(clock.NewManual(wall)))
	defer b.Close()
	s := site(b.Addresses())
	s.changeFamily(settings.AdminPathFamilyFreeze, nil)
	for _, family := range exportedFamilies {
		query := url.Values{"number": {fmt.Sprint(family)}, "move": {fmt.Sprint(family == frozenFamily)}}
		must(s.send(http.MethodPost, settings.AdminPathFamilyImport, query, decompress(filepath.Join(fixture, exportName(family)))))
	}
}
