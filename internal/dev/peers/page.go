package main

import (
	"bytes"
	_ "embed"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/template"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

var (
	//go:embed page.tmpl
	pageText string
	//go:embed report.tmpl
	reportText string
	//go:embed notes.md
	notesText string
)

// pages are the manual's performance page and the full report, each named for its file.
var pages = []*template.Template{
	template.Must(template.New(pageFile).Funcs(pageFunctions).Parse(pageText)),
	template.Must(template.New(reportFile).Funcs(pageFunctions).Parse(reportText)),
}

var pageFunctions = template.FuncMap{
	"nanoseconds":  nanoseconds,
	"percent":      percent,
	"mebibytes":    mebibytes,
	"size":         func(n int) string { return count(float64(n)) },
	"note":         func(row string) note { return notes()[row] },
	"steadyGrowth": func() float64 { return steadyGrowth },
	"noisyGrowth":  func() float64 { return noisyGrowth },
	"reconcileMin": func() int { return bounds.ObsReconcileMinMs / 1000 },
	"reconcileMax": func() int { return bounds.ObsReconcileMaxMs / 1000 },
}

// A note is a section of notes.md, with each paragraph as one line.
type note struct {
	Differs string // what the sides do differently
	Behind  string // why the peer is faster
	Slower  string // why it is slower than at the last release
}

// notes returns the sections of notes.md by row name.
func notes() map[string]note {
	all := map[string]note{}
	for _, section := range strings.Split(notesText, "\n## ")[1:] {
		names, text, _ := strings.Cut(section, "\n\n")
		var n note
		for paragraph := range strings.SplitSeq(text, "\n\n") {
			line := strings.Join(strings.Fields(paragraph), " ")
			if cause, ok := strings.CutPrefix(line, "Slower: "); ok {
				n.Slower = cause
			} else if cause, ok := strings.CutPrefix(line, "Behind: "); ok {
				n.Behind = cause
			} else {
				n.Differs = strings.TrimSpace(n.Differs + " " + line)
			}
		}
		for _, name := range strings.Fields(names) {
			all[name] = n
		}
	}
	return all
}

func (rep *report) Measured() []result {
	return slices.DeleteFunc(slices.Clone(rep.Rows), func(r result) bool { return len(r.Ours) == 0 })
}

// Named returns the measured rows whose names have that beginning.
func (rep *report) Named(prefix string) []result {
	return slices.DeleteFunc(rep.Measured(), func(r result) bool { return !strings.HasPrefix(r.Name, prefix) })
}

// Slowed returns the rows that are slower than at the last release. A load that rows share counts once.
func (rep *report) Slowed() (rows []result) {
	for _, r := range rep.Measured() {
		if r.Slower() && !slices.ContainsFunc(rows, func(seen result) bool { return slices.Equal(seen.Released, r.Released) }) {
			rows = append(rows, r)
		}
	}
	return rows
}

// unexplained returns the paragraphs that notes.md lacks for this run.
func (rep *report) unexplained() (lacking []string) {
	for _, r := range rep.Slowed() {
		if notes()[r.Name].Slower == "" {
			lacking = append(lacking, fmt.Sprintf("notes.md needs a paragraph \"Slower: …\" for %s", r.Name))
		}
	}
	for _, name := range rep.hiddenLosses() {
		lacking = append(lacking, name+" needs a title in summary.go and a paragraph \"Behind: …\" in notes.md")
	}
	return lacking
}

// AnyTrial reports whether some result comes from a trial run.
func (rep *report) AnyTrial() bool {
	return rep.Trial || slices.ContainsFunc(rep.Reruns, func(r rerun) bool { return r.Trial })
}

// files returns the pages and their plots by their names.
func (rep *report) files() (map[string][]byte, error) {
	files := map[string][]byte{}
	for _, page := range pages {
		var text bytes.Buffer
		if err := page.Execute(&text, rep); err != nil {
			return nil, err
		}
		files[page.Name()] = text.Bytes()
	}
	for _, t := range themes {
		files[assetFolder+"/peers-"+t.name+".svg"] = plotRatios(rep, t)
		files[assetFolder+"/curves-"+t.name+".svg"] = plotCurves(rep, t)
	}
	return files, nil
}

func readReport(dir string) (*report, error) {
	text, err := os.ReadFile(filepath.Join(dir, runFile))
	if err != nil {
		return nil, err
	}
	rep := new(report)
	return rep, json.Unmarshal(text, rep)
}

// render writes the page of the run that is kept in dir.
func render(dir string) error {
	rep, err := readReport(dir)
	if err != nil {
		return err
	}
	files, err := rep.files()
	if err != nil {
		return err
	}
	for name, content := range files {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o644); err != nil {
			return err
		}
	}
	measured := len(rep.Measured())
	fmt.Printf("Of %d rows, %d are slower than at %s; %d more were skipped or failed: %s\n",
		measured, len(rep.Slowed()), rep.Release, len(rep.Rows)-measured, filepath.Join(dir, reportFile))
	if !rep.AnyTrial() {
		for _, line := range rep.unexplained() {
			fmt.Println(line)
		}
	}
	return nil
}
