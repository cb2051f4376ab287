package main

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"mime/multipart"
	"net/http"
	"net/mail"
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
			rehearse := func() error {
				metadata, err := checkPythonPackage(p.file(name))
				if err != nil {
					return err
				}
				if err := twine.run(p.ctx, "check", "--strict", path); err != nil {
					return err
				}
				return p.offerPythonMetadata(registry, p.file(name), metadata)
			}
			uploads = append(uploads, upload{name, rehearse,
				twine.later(p.ctx, "upload", "--non-interactive", "--disable-progress-bar", "--repository-url", address, path)})
		}
	}
	if uploads == nil {
		return nil, nil
	}
	if err := requireVariables("TWINE_USERNAME", "TWINE_PASSWORD"); err != nil {
		return nil, err
	}
	return uploads, nil
}

// pypiRejection matches PyPI's answers with status 400 to an account that may not upload, and to invalid metadata.
var pypiRejection = regexp.MustCompile(`verified primary email|two-factor authentication|specifications/core-metadata`)

// offerPythonMetadata sends an upload's form without its file. PyPI checks the credentials, the account and the metadata
// before it misses the file, and stores nothing.
func (p *publisher) offerPythonMetadata(registry *url.URL, f file, metadata mail.Header) error {
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	for name, values := range uploadFields(f, metadata) {
		for _, value := range values {
			if err := form.WriteField(name, value); err != nil {
				return err
			}
		}
	}
	if err := form.Close(); err != nil {
		return err
	}
	request := http.Request{Header: http.Header{"Content-Type": {form.FormDataContentType()}}}
	request.SetBasicAuth(os.Getenv("TWINE_USERNAME"), os.Getenv("TWINE_PASSWORD"))
	got, err := exchange(p.ctx, http.MethodPost, registry, request.Header, &body)
	switch {
	case err != nil:
		return err
	case got.isDenied():
		return fmt.Errorf("the registry rejects TWINE_USERNAME and TWINE_PASSWORD: %s", got)
	case got.code != http.StatusBadRequest && got.code != http.StatusUnprocessableEntity:
		return fmt.Errorf("%s does not answer like an upload address: %s", registry, got)
	case pypiRejection.MatchString(got.text()):
		return fmt.Errorf("the registry rejects the account or the metadata: %s", got)
	case !strings.Contains(got.text(), "does not have a file"):
		p.leaveOut("the registry's check of the metadata of %s, because it answers %s", f.name, got)
	}
	return nil
}

// uploadFields returns the form that twine sends with a package, without the description.
func uploadFields(f file, metadata mail.Header) url.Values {
	fields := url.Values{":action": {"file_upload"}, "protocol_version": {"1"}, "filetype": {"sdist"}, "pyversion": {"source"},
		"sha256_digest": {fmt.Sprintf("%x", sha256.Sum256(f.content))}}
	if strings.HasSuffix(f.name, ".whl") {
		fields.Set("filetype", "bdist_wheel")
		fields.Set("pyversion", "py3")
	}
	for header, values := range metadata {
		name := strings.ReplaceAll(strings.ToLower(header), "-", "_")
		if name == "classifier" || name == "project_url" {
			name += "s"
		}
		fields[name] = values
	}
	return fields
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
