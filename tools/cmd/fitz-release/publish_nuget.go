package main

import "path/filepath"

// planNuget pushes the client's package, and then the one that depends on it, which is their order by name. A feed
// signs what it gets, so its digests differ from the release's, and dotnet itself skips a version that exists.
func (p *publisher) planNuget(address string) ([]upload, error) {
	feed, err := registryURL(address)
	if err != nil {
		return nil, err
	}
	names, err := p.sdkFiles("dotnet")
	if err != nil {
		return nil, err
	}
	if err := unpackTo(p.work, []file{{"nuget.config", modeFile, []byte("<configuration/>\n")}}); err != nil {
		return nil, err
	}
	dotnet := tool{name: "dotnet", dir: p.work}
	var uploads []upload
	for _, name := range names {
		args := []string{"nuget", "push", filepath.Join(p.dist, name), "--source", address, "--configfile", "nuget.config",
			"--skip-duplicate", "--no-symbols"}
		if feed.Scheme == "http" {
			args = append(args, "--allow-insecure-connections")
		}
		uploads = append(uploads, upload{name: name, send: dotnet.later(p.ctx, args...)})
	}
	return uploads, nil
}
