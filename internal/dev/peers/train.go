package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/google/pprof/profile"
)

// runTraining profiles the embedded broker under each chosen row, and writes one profile for go build -pgo.
func runTraining(ctx context.Context, o *options, chosen map[string]bool) error {
	var profiles []*profile.Profile
	err := eachRow(ctx, o, chosen, func(b *bench, r row) error {
		p, err := b.profileBroker(r)
		if err == nil {
			profiles = append(profiles, p)
		}
		return err
	})
	if err != nil {
		return err
	}
	if len(profiles) < len(chosen) {
		return fmt.Errorf("%s is unchanged, because a row was skipped", o.train)
	}
	merged, err := mergeForCompiler(profiles)
	if err != nil {
		return err
	}
	var file bytes.Buffer
	if err := merged.Write(&file); err != nil {
		return err
	}
	return os.WriteFile(o.train, file.Bytes(), 0o644)
}

func (b *bench) profileBroker(r row) (*profile.Profile, error) {
	if r.NoRelease == noBroker {
		return nil, errNoBroker
	}
	l, err := r.ours(b)
	if err == nil {
		err = b.warmUp(l, r.claim)
	}
	if err == nil {
		_, err = b.profile(r, l)
	}
	if err != nil {
		return nil, err
	}
	return readProfile(profileFile(b.dir, r, "server"))
}

// compilerFrames is how many of a sample's innermost frames Go's compiler reads.
const compilerFrames = 2

// mergeForCompiler adds up profiles and keeps only what the compiler reads. The result is small, and
// contains no paths of the machine that made it.
func mergeForCompiler(profiles []*profile.Profile) (*profile.Profile, error) {
	for _, p := range profiles {
		if len(p.Sample) == 0 {
			return nil, errors.New("a profile has no samples: use longer rounds")
		}
		p.Mapping, p.TimeNanos = nil, 0
		for _, s := range p.Sample {
			s.Location, s.Label = s.Location[:min(len(s.Location), compilerFrames)], nil
		}
		for _, l := range p.Location {
			l.Mapping, l.Address = nil, 0
		}
		for _, f := range p.Function {
			f.Filename = ""
		}
	}
	return profile.Merge(profiles)
}
