package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"path/filepath"
	"strings"

	"oras.land/oras-go/v2/errdef"
	"oras.land/oras-go/v2/registry/remote"
	"oras.land/oras-go/v2/registry/remote/auth"
	"oras.land/oras-go/v2/registry/remote/credentials"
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
	logins, err := credentials.NewStoreFromDocker(credentials.StoreOptions{})
	if err != nil {
		return nil, err
	}
	if published, err := p.isInRepository("the image", repository, logins, "docker login"); published || err != nil {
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
	logins, err := p.helmLogins()
	if err != nil {
		return nil, err
	}
	published, err := p.isInRepository("the chart", path.Join(u.Host, u.Path, "fitz"), logins, "helm registry login")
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

// helmLogins returns the credentials that Helm uses: its own, and then Docker's.
func (p *publisher) helmLogins() (credentials.Store, error) {
	config, err := output(p.ctx, p.root, nil, "helm", "env", "HELM_REGISTRY_CONFIG")
	if err != nil {
		return nil, err
	}
	own, err := credentials.NewStore(config, credentials.StoreOptions{DetectDefaultNativeStore: true})
	if err != nil {
		return nil, err
	}
	docker, err := credentials.NewStoreFromDocker(credentials.StoreOptions{})
	if err != nil {
		return nil, err
	}
	return credentials.NewStoreWithFallbacks(own, docker), nil
}

// isInRepository reports whether an OCI repository has the version's tag. If not, it checks that the user may push. Such
// a registry lets a tag be overwritten, so only the status 404 counts as absent.
func (p *publisher) isInRepository(name, address string, logins credentials.Store, login string) (bool, error) {
	repository, err := remote.NewRepository(address)
	if err != nil {
		return false, err
	}
	client := &auth.Client{Credential: credentials.Credential(logins), Cache: auth.NewCache(), Header: http.Header{"User-Agent": {userAgent}},
		Client: &http.Client{Timeout: lookupTimeout, Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true}}}
	base := &url.URL{Scheme: "https", Host: repository.Reference.Host()}
	if isLoopback(base.Hostname()) {
		base.Scheme = "http"
	}
	repository.Client, repository.PlainHTTP = client, base.Scheme == "http"
	// Docker Hub tells only those who may push that a repository does not exist.
	ctx := auth.AppendRepositoryScope(p.ctx, repository.Reference, auth.ActionPull, auth.ActionPush)
	_, absent := repository.Resolve(ctx, version)
	if absent == nil {
		p.say("%s: already published", name)
		return true, nil
	}
	if err := beginAndCancelUpload(ctx, client, base.JoinPath("/v2", repository.Reference.Repository, "blobs/uploads/")); err != nil {
		return false, fmt.Errorf("cannot push to %s: %w\nrun %s, and create the repository if the registry needs that", address, err, login)
	}
	if !errors.Is(absent, errdef.ErrNotFound) {
		return false, absent
	}
	return false, nil
}

// beginAndCancelUpload opens an upload of a blob, which needs the permission to push, and sends no content.
func beginAndCancelUpload(ctx context.Context, client *auth.Client, uploads *url.URL) error {
	got, err := exchangeWith(ctx, client, http.MethodPost, uploads, http.Header{}, nil)
	if err != nil {
		return err
	}
	if got.code != http.StatusAccepted {
		return errors.New(got.String())
	}
	if opened, err := uploads.Parse(got.header.Get("Location")); err == nil && opened.Host == uploads.Host {
		// Registries need not support this, and discard an unused upload anyway.
		_, _ = exchangeWith(ctx, client, http.MethodDelete, opened, http.Header{}, nil)
	}
	return nil
}
