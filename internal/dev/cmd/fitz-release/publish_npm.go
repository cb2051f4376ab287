package main

import (
	"crypto/sha512"
	"encoding/base64"
	"encoding/json"
	"errors"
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
		if published {
			continue
		}
		// A provenance statement would claim that this job built the package, which it only uploads.
		args := []string{"publish", filepath.Join(p.dist, name), "--access", "public", "--ignore-scripts", "--provenance=false"}
		uploads = append(uploads, upload{name,
			func() error { return p.rehearseNpm(npm, p.file(name), args) },
			func() error { return npm.onTerminal(p.terminal()).run(p.ctx, args...) }})
	}
	if uploads == nil {
		return nil, nil
	}
	if err := p.logInToNpm(npm, registry); err != nil {
		return nil, err
	}
	return uploads, nil
}

// rehearseNpm runs npm's dry run, which accepts a private package and only warns if trusted publishing fails.
func (p *publisher) rehearseNpm(npm tool, f file, args []string) error {
	identity, err := identifyNpm(f)
	if err != nil {
		return err
	}
	if identity.Private {
		return errors.New("package.json marks it as private")
	}
	out, err := npm.output(p.ctx, append(args, "--dry-run")...)
	if err == nil && strings.Contains(out, "requires you to be logged in") {
		return fmt.Errorf("the registry does not trust this job to publish %s: add a trusted publisher to the package, "+
			"or publish its first version from a terminal", identity.Name)
	}
	return err
}

// isolatedNpm returns an npm that reads none of the user's settings, where a scope's registry would beat --registry.
func (p *publisher) isolatedNpm(registry *url.URL) (tool, error) {
	dir := filepath.Join(p.work, "npm")
	user := "update-notifier=false\nloglevel=warn\nbrowser=false\n"
	if os.Getenv("NPM_TOKEN") != "" {
		// npm expands the variable, so the token is never in a file or on a command line.
		user += fmt.Sprintf("//%s%s:_authToken=${NPM_TOKEN}\n", registry.Host, registry.EscapedPath())
	}
	err := unpackTo(dir, []file{{"user.npmrc", modeFile, []byte(user)}, {"global.npmrc", modeFile, nil}})
	// Without --prefix, npm could take a parent folder for the project and read its .npmrc.
	flags := []string{"--registry", registry.String(), "--prefix", dir}
	return tool{name: "npm", dir: dir, flags: flags, unset: []string{"NPM_CONFIG_"}, set: []string{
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
