package main

import (
	"cmp"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"runtime/pprof"
	"slices"
	"time"

	"github.com/google/pprof/profile"
)

// process executes commands on this process, as a server does on its own.
type process struct{ profile *os.File }

func (p *process) ask(c command) (_ float64, err error) {
	switch {
	case c.Heap:
		return liveHeap(), nil
	case c.StopProfile:
		pprof.StopCPUProfile()
		return 0, p.profile.Close()
	}
	if p.profile, err = os.Create(c.StartProfile); err != nil {
		return 0, err
	}
	return 0, pprof.StartCPUProfile(p.profile)
}

// A share is the part of the samples in a function itself, and in it with all that it calls.
type share struct {
	Function    string
	Self, Total float64
}

// profile runs our side once more, apart from the rounds that count, and returns the top of each process.
func (b *bench) profile(r row, l *load) (map[string][]share, error) {
	subjects := map[string]func(command) (float64, error){}
	if l.server != nil {
		subjects["server"] = func(c command) (float64, error) { return l.server.ask(c) }
	}
	if l.server == nil || r.sdk {
		subjects["client"] = new(process).ask
	}
	dir, err := filepath.Abs(cmp.Or(b.profiles, b.dir))
	if err := errors.Join(err, os.MkdirAll(dir, 0o755), b.leadIn(l)); err != nil {
		return nil, err
	}
	file := func(subject string) string { return profileFile(dir, r, subject) }
	for subject, ask := range subjects {
		if _, err := ask(command{StartProfile: file(subject)}); err != nil {
			return nil, err
		}
	}
	if _, err := drive(b.ctx, l.steps, l.span(b.round*time.Duration(b.rounds)), false); err != nil {
		return nil, err
	}
	tops := map[string][]share{}
	for subject, ask := range subjects {
		if _, err := ask(command{StopProfile: true}); err != nil {
			return nil, err
		}
		if tops[subject], err = readTop(file(subject)); err != nil {
			return nil, err
		}
	}
	return tops, nil
}

func profileFile(dir string, r row, subject string) string {
	return filepath.Join(dir, r.Name+"."+subject+".prof")
}

func readProfile(name string) (*profile.Profile, error) {
	data, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	return profile.ParseData(data)
}

func readTop(name string) ([]share, error) {
	p, err := readProfile(name)
	if err != nil {
		return nil, err
	}
	return top(p.Sample), nil
}

const topFunctions = 10

func top(samples []*profile.Sample) (shares []share) {
	self, total, all := map[string]float64{}, map[string]float64{}, 0.0
	for _, s := range samples {
		n, stack := float64(s.Value[0]), functions(s)
		all += n
		if len(stack) > 0 {
			self[stack[0]] += n
		}
		slices.Sort(stack)
		for _, name := range slices.Compact(stack) {
			total[name] += n
		}
	}
	for _, name := range slices.Sorted(maps.Keys(self)) {
		shares = append(shares, share{name, self[name] / all, total[name] / all})
	}
	slices.SortStableFunc(shares, func(a, b share) int { return cmp.Compare(b.Self, a.Self) })
	return shares[:min(len(shares), topFunctions)]
}

// clutter is the folder of a package, and type arguments.
var clutter = regexp.MustCompile(`^[^\[]*/|\[.*\]`)

// functions returns the stack of a sample, innermost first.
func functions(s *profile.Sample) (names []string) {
	for _, location := range s.Location {
		for _, line := range location.Line {
			names = append(names, clutter.ReplaceAllString(line.Function.Name, ""))
		}
	}
	return names
}
