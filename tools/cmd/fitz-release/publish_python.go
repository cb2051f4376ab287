package main

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// planPython uploads the broker's wheels, and then the SDK, whose extra depends on them.
func (p *publisher) planPython(address, indexAddress string) ([]upload, error) {
	registry, err := registryURL(address)
	if err != nil {
		return nil, err
	}
	index, err := registryURL(indexAddress)
	if err != nil {
		return nil, err
	}
	sdk, err := p.sdkFiles("python")
	if err != nil {
		return nil, err
	}
	// With --repository-url, twine reads no .pypirc.
	twine := tool{name: "twine", dir: p.work, unset: []string{"TWINE_REPOSITORY"}}
	broker, _ := brokerFiles(p.targets)
	var uploads []upload
	for _, name := range append(broker, sdk...) {
		theirs, err := p.pythonDigest(index, registry, name)
		if err != nil {
			return nil, err
		}
		published, err := p.isPublished(name, theirs, fmt.Sprintf("%x", sha256.Sum256(p.contents[name])))
		if err != nil {
			return nil, err
		}
		if !published {
			path := filepath.Join(p.dist, name)
			uploads = append(uploads, upload{name, twine.later(p.ctx, "check", "--strict", path),
				twine.later(p.ctx, "upload", "--non-interactive", "--disable-progress-bar", "--repository-url", address, path)})
		}
	}
	return uploads, nil
}

// pythonDigest returns the SHA-256 that a simple index lists for a file, or "" if it lacks the file.
func (p *publisher) pythonDigest(index, registry *url.URL, name string) (string, error) {
	request := http.Request{Header: http.Header{"Accept": {"text/html"}}}
	// A private registry wants the credentials for reading too. An index on another server does not get them.
	if password := os.Getenv("TWINE_PASSWORD"); password != "" && index.Scheme == registry.Scheme && index.Host == registry.Host {
		request.SetBasicAuth(os.Getenv("TWINE_USERNAME"), password)
	}
	project, _, _ := strings.Cut(name, "-")
	page, err := lookUp(p.ctx, index.JoinPath(strings.ReplaceAll(project, "_", "-")+"/"), request.Header)
	if !bytes.Contains(page, []byte(name)) {
		return "", err
	}
	link := regexp.MustCompile(regexp.QuoteMeta(name) + `#sha256=([0-9a-f]{64})`).FindSubmatch(page)
	if link == nil {
		return "", fmt.Errorf("%s lists %s without a SHA-256, so it cannot be compared with the release", index, name)
	}
	return string(link[1]), nil
}
