package main

import (
	"crypto/sha512"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
)

// planNpm publishes the broker's packages, and then the SDK.
func (p *publisher) planNpm(address string) ([]upload, error) {
	registry, err := registryURL(strings.TrimSuffix(address, "/") + "/")
	if err != nil {
		return nil, err
	}
	sdk, err := p.sdkFiles("typescript")
	if err != nil {
		return nil, err
	}
	npm, err := p.isolatedNpm(registry)
	if err != nil {
		return nil, err
	}
	_, broker := brokerFiles(p.targets)
	var uploads []upload
	for _, name := range append(broker, sdk...) {
		theirs, err := p.npmIntegrity(registry, p.file(name))
		if err != nil {
			return nil, err
		}
		digest := sha512.Sum512(p.contents[name])
		published, err := p.isPublished(name, theirs, "sha512-"+base64.StdEncoding.EncodeToString(digest[:]))
		if err != nil {
			return nil, err
		}
		publish := func(dryRun bool) func() error {
			// Without --prefix, npm could take a parent folder for the project and read its .npmrc.
			return npm.later(p.ctx, "publish", filepath.Join(p.dist, name), "--registry", registry.String(), "--prefix", npm.dir,
				"--access", "public", "--ignore-scripts", "--loglevel", "error", fmt.Sprintf("--dry-run=%t", dryRun))
		}
		if !published {
			uploads = append(uploads, upload{name, publish(true), publish(false)})
		}
	}
	return uploads, nil
}

// isolatedNpm returns an npm that reads none of the user's settings, where a scope's registry would beat --registry.
func (p *publisher) isolatedNpm(registry *url.URL) (tool, error) {
	dir := filepath.Join(p.work, "npm")
	// npm expands the variable, so the token is never in a file or on a command line.
	user := fmt.Sprintf("//%s%s:_authToken=${NPM_TOKEN}\nupdate-notifier=false\n", registry.Host, registry.EscapedPath())
	err := unpackTo(dir, []file{{"user.npmrc", modeFile, []byte(user)}, {"global.npmrc", modeFile, nil}})
	return tool{name: "npm", dir: dir, unset: []string{"NPM_CONFIG_"}, set: []string{
		"npm_config_userconfig=" + filepath.Join(dir, "user.npmrc"),
		"npm_config_globalconfig=" + filepath.Join(dir, "global.npmrc"),
		"npm_config_cache=" + filepath.Join(dir, "cache"),
	}}, err
}

// npmIntegrity returns the registry's digest of a package's version, or "" if it lacks the version.
func (p *publisher) npmIntegrity(registry *url.URL, f file) (string, error) {
	identity, err := identifyNpm(f)
	if err != nil {
		return "", err
	}
	header := http.Header{"Accept": {"application/json"}}
	if token := os.Getenv("NPM_TOKEN"); token != "" {
		header.Set("Authorization", "Bearer "+token)
	}
	page, err := lookUp(p.ctx, registry.JoinPath(url.PathEscape(identity.Name)), header)
	if page == nil {
		return "", err
	}
	var listing struct {
		Versions map[string]struct{ Dist struct{ Integrity string } }
	}
	if err := json.Unmarshal(page, &listing); err != nil {
		return "", fmt.Errorf("%s is no npm registry: %w", registry, err)
	}
	return listing.Versions[identity.Version].Dist.Integrity, nil
}
