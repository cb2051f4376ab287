package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// planNuget pushes the client's package, and then the one that depends on it, which is their order by name. A feed
// signs what it gets, so its digests differ from the release's, and a version that exists is skipped without a comparison.
func (p *publisher) planNuget(address string) ([]upload, error) {
	feed, err := p.openNugetFeed(address)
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
	// --skip-duplicate would also take the conflict with somebody else's reserved prefix for a success.
	dotnet := tool{name: "dotnet", dir: p.work, flags: []string{"--source", address, "--configfile", "nuget.config", "--no-symbols"}}
	if feed.publish.Scheme == "http" {
		dotnet.flags = append(dotnet.flags, "--allow-insecure-connections")
	}
	var uploads []upload
	for _, name := range names {
		id := strings.TrimSuffix(name, "."+version+".nupkg")
		versions, err := p.nugetVersions(feed, id)
		if err != nil {
			return nil, err
		}
		if slices.Contains(versions, version) {
			p.say("%s: already published", name)
			continue
		}
		if err := requireVariables("NUGET_API_KEY"); err != nil {
			return nil, err
		}
		rehearse := func() error {
			if err := checkNugetPackage(p.file(name)); err != nil {
				return err
			}
			return p.checkNugetKey(feed, id, versions)
		}
		uploads = append(uploads, upload{name, rehearse, dotnet.later(p.ctx, "nuget", "push", filepath.Join(p.dist, name))})
	}
	return uploads, nil
}

// nugetFeed has the addresses at which a feed lists and accepts packages.
type nugetFeed struct{ packages, publish *url.URL }

// openNugetFeed reads a feed's service index.
func (p *publisher) openNugetFeed(address string) (feed nugetFeed, err error) {
	at, err := registryURL(address)
	if err != nil {
		return feed, err
	}
	page, err := lookUp(p.ctx, at, http.Header{})
	if err != nil {
		return feed, err
	}
	var index struct {
		Resources []struct {
			ID   string `json:"@id"`
			Type any    `json:"@type"`
		}
	}
	if err := json.Unmarshal(page, &index); err != nil {
		return feed, fmt.Errorf("%s is no service index of a NuGet feed: %w", at, err)
	}
	for _, resource := range index.Resources {
		switch resource.Type {
		case "PackageBaseAddress/3.0.0":
			feed.packages, err = registryURL(resource.ID)
		case "PackagePublish/2.0.0":
			feed.publish, err = registryURL(resource.ID)
		}
		if err != nil {
			return feed, fmt.Errorf("%s: %w", resource.Type, err)
		}
	}
	if feed.packages == nil || feed.publish == nil {
		return feed, fmt.Errorf("%s lacks the resource PackageBaseAddress or PackagePublish", at)
	}
	return feed, nil
}

// nugetVersions returns the versions that a feed lists for a package.
func (p *publisher) nugetVersions(feed nugetFeed, id string) ([]string, error) {
	page, err := lookUp(p.ctx, feed.packages.JoinPath(strings.ToLower(id), "index.json"), http.Header{})
	if page == nil {
		return nil, err
	}
	var listing struct{ Versions []string }
	if err := json.Unmarshal(page, &listing); err != nil {
		return nil, fmt.Errorf("the feed's versions of %s: %w", id, err)
	}
	return listing.Versions, nil
}

// checkNugetKey uses nuget.org's verification keys. Only a key that may push gets one, and it verifies a published
// version only if the key may push that package.
func (p *publisher) checkNugetKey(feed nugetFeed, id string, versions []string) error {
	header := http.Header{"X-Nuget-Apikey": {os.Getenv("NUGET_API_KEY")}, "X-Nuget-Protocol-Version": {"4.1.0"}}
	got, err := exchange(p.ctx, http.MethodPost, feed.publish.JoinPath("create-verification-key", id), header, nil)
	var verification struct{ Key string }
	switch {
	case err != nil:
		return err
	case got.isDenied():
		return fmt.Errorf("the feed rejects NUGET_API_KEY: %s", got)
	case got.code == http.StatusBadRequest, got.code == http.StatusNotFound, got.code == http.StatusMethodNotAllowed:
		p.leaveOut("the check of NUGET_API_KEY for %s, because the feed has none", id)
		return nil
	case got.code != http.StatusOK || json.Unmarshal(got.body, &verification) != nil:
		return fmt.Errorf("the feed did not check NUGET_API_KEY: %s", got.status)
	case len(versions) == 0:
		return nil
	}
	header.Set("X-Nuget-Apikey", verification.Key)
	got, err = exchange(p.ctx, http.MethodGet, feed.publish.JoinPath("../verifykey", id, versions[len(versions)-1]), header, nil)
	if err == nil && got.code != http.StatusOK {
		return fmt.Errorf("the feed does not confirm that NUGET_API_KEY may push %s: %s", id, got)
	}
	return err
}
