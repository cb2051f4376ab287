package main

import (
	"fmt"
	"net/url"
	"path/filepath"
	"strings"
)

// planImage builds the Dockerfile for the release's Linux platforms, and pushes one image index.
func (p *publisher) planImage(repository string) ([]upload, error) {
	// Docker sends a name whose first part does not look like a host to its default registry.
	host, name, _ := strings.Cut(repository, "/")
	if name == "" || strings.ContainsAny(name, ":@") || strings.HasPrefix(name, "/") || !strings.ContainsAny(host, ".:") {
		return nil, fmt.Errorf("%s is not HOST/NAME, with the registry's host and without a tag", repository)
	}
	var platforms []string
	for _, t := range p.targets {
		if t.os == "linux" {
			platforms = append(platforms, t.String())
		}
	}
	if platforms == nil {
		return nil, fmt.Errorf("an image needs Linux, and the release is for %s", listed(p.targets))
	}
	docker, image := tool{name: "docker", dir: p.root}, repository+":"+version
	if err := docker.run(p.ctx, "buildx", "version"); err != nil {
		return nil, fmt.Errorf("install Docker's buildx plugin: %w", err)
	}
	if published, err := p.isInRegistry(image, docker, "buildx", "imagetools", "inspect", image); published || err != nil {
		return nil, err
	}
	build := func(result string) func() error {
		return docker.later(p.ctx, "buildx", "build", "--platform", strings.Join(platforms, ","),
			"--build-arg", "COMMIT="+p.source.commit, "--tag", image, result, ".")
	}
	return []upload{{"the image", build("--output=type=cacheonly"), build("--push")}}, nil
}

// planChart packs the Helm chart, and pushes it to an OCI registry.
func (p *publisher) planChart(registry string) ([]upload, error) {
	u, err := url.Parse(registry)
	if err != nil || u.Scheme != "oci" || u.Host == "" {
		return nil, fmt.Errorf("%s is not oci://HOST/PATH", registry)
	}
	helm, plain := tool{name: "helm", dir: p.root}, fmt.Sprintf("--plain-http=%t", isLoopback(u.Hostname()))
	published, err := p.isInRegistry("the chart", helm, "show", "chart", u.JoinPath("fitz").String(), "--version", version, plain)
	if published || err != nil {
		return nil, err
	}
	archive := filepath.Join(p.work, "fitz-"+version+".tgz")
	// helm push has no dry run, so the rehearsal makes and lints what it would push.
	rehearse := func() error {
		if err := helm.run(p.ctx, "package", "deploy/helm", "--destination", p.work); err != nil {
			return err
		}
		return helm.run(p.ctx, "lint", "--strict", archive, "--set", "image=fitz:"+version)
	}
	return []upload{{"the chart", rehearse, helm.later(p.ctx, "push", archive, registry, plain)}}, nil
}

// isInRegistry runs a command that reads a tag of an OCI registry. Such a registry lets a tag be overwritten, so only
// its answer "not found" counts as absent, and any other failure stops the publishing.
func (p *publisher) isInRegistry(name string, reader tool, args ...string) (bool, error) {
	err := reader.run(p.ctx, args...)
	switch {
	case err == nil:
		p.say("%s: already published", name)
		return true, nil
	case strings.HasSuffix(err.Error(), ":"+version+": not found"):
		return false, nil
	}
	return false, err
}
