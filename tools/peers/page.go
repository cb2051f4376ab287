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
	//go:embed notes.md
	notesText string
)

var page = template.Must(template.New(pageFile).Funcs(template.FuncMap{
	"nanoseconds":  nanoseconds,
	"percent":      percent,
	"size":         func(n int) string { return count(float64(n)) },
	"note":         func(row string) string { return notes()[row] },
	"reconcileMin": func() int { return bounds.ObsReconcileMinMs / 1000 },
	"reconcileMax": func() int { return bounds.ObsReconcileMaxMs / 1000 },
}).Parse(pageText))

// notes returns the sections of notes.md by row name, each as one line for a table cell.
func notes() map[string]string {
	texts := map[string]string{}
	for _, section := range strings.Split(notesText, "\n## ")[1:] {
		names, text, _ := strings.Cut(section, "\n")
		for _, name := range strings.Fields(names) {
			texts[name] = strings.Join(strings.Fields(text), " ")
		}
	}
	return texts
}

func (rep *report) Measured() []result {
	return slices.DeleteFunc(slices.Clone(rep.Rows), func(r result) bool { return r.Skipped != "" })
}

// Named returns the measured rows whose names have that beginning.
func (rep *report) Named(prefix string) []result {
	return slices.DeleteFunc(rep.Measured(), func(r result) bool { return !strings.HasPrefix(r.Name, prefix) })
}

func (rep *report) Missed() []result { return slices.DeleteFunc(rep.Measured(), result.Reached) }

// files returns the page and its plots by their names.
func (rep *report) files() (map[string][]byte, error) {
	var text bytes.Buffer
	err := page.Execute(&text, rep)
	files := map[string][]byte{pageFile: text.Bytes()}
	for _, t := range themes {
		files[assetFolder+"/peers-"+t.name+".svg"] = plotRatios(rep, t)
		files[assetFolder+"/curves-"+t.name+".svg"] = plotCurves(rep, t)
	}
	return files, err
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
	fmt.Printf("%d of %d rows miss their target, %d skipped: %s\n", len(rep.Missed()), measured, len(rep.Rows)-measured, filepath.Join(dir, pageFile))
	return nil
}
