package main

import (
	"fmt"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"

	"github.com/fitzwire/fitz/generated/go/settings"
)

// exportedFamilies are all families that have data.
var exportedFamilies = slices.Concat(familyNumbers, fileFamilies, []uint32{frozenFamily})

func exportName(family uint32) string { return fmt.Sprintf("family-%d.gz", family) }

// writeExports runs the workload on a single broker, and exports each family while work is in flight.
func writeExports(bin, work string, w *workload) map[string][]byte {
	p := startFilled(bin, filepath.Join(work, "exported"), w)
	defer p.kill()
	files := map[string][]byte{}
	for _, family := range exportedFamilies {
		query := url.Values{"number": {fmt.Sprint(family)}}
		files[exportName(family)] = compress(must(p.request(http.MethodGet, settings.AdminPathFamilyExport, query)))
	}
	return files
}
