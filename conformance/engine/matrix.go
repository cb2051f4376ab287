package engine

import (
	"hash/crc32"
	"path"
	"slices"

	"github.com/fitzwire/fitz/conformance/scenario"
)

// Selection chooses cells of the matrix. What is empty chooses all.
type Selection struct {
	Scenarios  []string // patterns of ids: OBS-0*
	Transports []string
	Labels     []string
	Auth       []string
	Subject    scenario.Subject
	Cases      []string // names: OBS-003/tcp/on/anonymous/go
	Level      int      // only the client scenarios that this level requires
	// Sparse runs a client scenario with each transport and each authentication mode, but not with every pair of them.
	Sparse bool
	// Sample, unless empty, is a key that picks one cell of each client scenario for each language.
	Sample string
}

// Whole reports whether the selection leaves nothing out.
func (s Selection) Whole() bool {
	return len(s.Scenarios)+len(s.Transports)+len(s.Labels)+len(s.Auth)+len(s.Cases) == 0 && s.Subject == "" && s.Level == 0 &&
		!s.Sparse && s.Sample == ""
}

func (s Selection) chooses(c Cell) bool {
	if s.Level > 0 && (c.Scenario.Subject != scenario.Client || c.Scenario.Level() > s.Level) {
		return false
	}
	named := len(s.Scenarios) == 0
	for _, pattern := range s.Scenarios {
		matched, err := path.Match(pattern, c.Scenario.ID)
		named = named || err == nil && matched
	}
	in := func(list []string, v string) bool { return len(list) == 0 || slices.Contains(list, v) }
	return named && c.Scenario.Elsewhere[c.Language] == nil && (s.Subject == "" || s.Subject == c.Scenario.Subject) && in(s.Transports, c.Transport) &&
		in(s.Labels, c.Labels) && in(s.Auth, c.Auth) && in(s.Cases, c.Name()) && !(s.Sparse && redundant(c))
}

// redundant reports whether a client's cell is one of the black squares in the checkerboard of transports and authentication
// modes. The white ones have every row and every column.
func redundant(c Cell) bool {
	sc := c.Scenario
	if sc.Subject != scenario.Client || len(sc.Transports) < 2 || len(sc.Auth) < 2 {
		return false
	}
	return (slices.Index(sc.Transports, c.Transport)+slices.Index(sc.Auth, c.Auth))%2 == 1
}

// Matrix returns the cells of scenarios that a selection chooses, in the order of the scenarios. Those that judge clients
// are there once for each language.
func Matrix(scenarios []*scenario.Scenario, languages []string, s Selection) []Cell {
	var cells []Cell
	for _, sc := range scenarios {
		subjects := languages
		if sc.Subject != scenario.Client || len(languages) == 0 {
			subjects = []string{""}
		}
		var chosen []Cell
		for _, transport := range sc.Transports {
			for _, labels := range sc.Labels {
				for _, auth := range sc.Auth {
					for _, language := range subjects {
						if c := (Cell{sc, transport, labels, auth, language}); s.chooses(c) {
							chosen = append(chosen, c)
						}
					}
				}
			}
		}
		if s.Sample != "" && sc.Subject == scenario.Client {
			chosen = sample(chosen, subjects, crc32.ChecksumIEEE([]byte(s.Sample+sc.ID)))
		}
		cells = append(cells, chosen...)
	}
	return cells
}

// sample keeps one of a scenario's cells for each language. The languages take consecutive cells from first on, so that together
// they cover as many as they can.
func sample(cells []Cell, languages []string, first uint32) (kept []Cell) {
	for i, language := range languages {
		own := slices.DeleteFunc(slices.Clone(cells), func(c Cell) bool { return c.Language != language })
		if len(own) > 0 {
			kept = append(kept, own[(uint64(first)+uint64(i))%uint64(len(own))])
		}
	}
	return kept
}
