//go:build unix

package main

import (
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"
)

// secret is the only credential that the mock accepts.
const secret = "hunter2"

// mockRegistry answers the look-ups and credential checks like an empty Docker Hub, PyPI, nuget.org and crates.io.
type mockRegistry struct {
	url, host string

	mu       sync.Mutex
	replaced map[string]http.HandlerFunc // by path
	pushed   []string                    // the keys of NuGet's uploads
}

// newMockRegistry starts the mock, takes it for crates.io, and puts its credentials into the environment.
func newMockRegistry(t *testing.T) *mockRegistry {
	m, mux := &mockRegistry{replaced: map[string]http.HandlerFunc{}}, http.NewServeMux()
	handleOCI(t, mux)
	m.handleNuget(mux)
	mux.HandleFunc("POST /legacy/", func(w http.ResponseWriter, r *http.Request) {
		switch _, password, _ := r.BasicAuth(); {
		case password != secret:
			http.Error(w, "Invalid or non-existent authentication information.", http.StatusForbidden)
		case r.FormValue(":action") != "file_upload" || r.FormValue("version") != version || r.FormValue("project_urls") == "":
			http.Error(w, "See https://packaging.python.org/specifications/core-metadata", http.StatusBadRequest)
		case len(r.MultipartForm.File) > 0:
			t.Error("a check sent a file")
		default:
			http.Error(w, "Upload payload does not have a file.", http.StatusBadRequest)
		}
	})
	mux.HandleFunc("GET /api/v1/me", func(w http.ResponseWriter, r *http.Request) {
		detail := "authentication failed"
		if r.Header.Get("Authorization") == secret && r.UserAgent() == userAgent {
			detail = "this action can only be performed on the crates.io website"
		}
		http.Error(w, `{"errors": [{"detail": "`+detail+`"}]}`, http.StatusForbidden)
	})
	mux.HandleFunc("GET /api/v1/categories/asynchronous", reply(http.StatusOK, "{}"))
	mux.HandleFunc("PUT /api/v1/crates/new", func(http.ResponseWriter, *http.Request) { t.Error("a dry run sent the crate") })
	mux.HandleFunc("GET /config.json", reply(http.StatusOK, `{"dl": "URL", "api": "URL"}`))
	m.url = serve(t, func(w http.ResponseWriter, r *http.Request) {
		m.mu.Lock()
		defer m.mu.Unlock()
		if handler := m.replaced[r.URL.Path]; handler != nil {
			handler(w, r)
		} else {
			mux.ServeHTTP(w, r)
		}
	})
	m.host = strings.TrimPrefix(m.url, "http://")

	public := cratesIO
	cratesIO.index, cratesIO.api = m.host, &url.URL{Scheme: "http", Host: m.host, Path: "/api/v1"}
	t.Cleanup(func() { cratesIO = public })
	for _, name := range []string{"NPM_TOKEN", "TWINE_USERNAME", "TWINE_PASSWORD", "NUGET_API_KEY", "CARGO_REGISTRY_TOKEN"} {
		t.Setenv(name, secret)
	}
	t.Setenv("DOCKER_CONFIG", m.login(t, secret))
	t.Setenv("HELM_REGISTRY_CONFIG", m.login(t, secret)+"/config.json")
	return m
}

// login returns a folder with the config.json that docker login would write.
func (m *mockRegistry) login(t *testing.T, password string) string {
	dir, auth := t.TempDir(), base64.StdEncoding.EncodeToString([]byte("user:"+password))
	must(t, unpackTo(dir, []file{{"config.json", modeFile, fmt.Appendf(nil, `{"auths": {%q: {"auth": %q}}}`, m.host, auth)}}))
	return dir
}

// flags names the mock as every destination but git.
func (m *mockRegistry) flags() string {
	return strings.NewReplacer("URL", m.url, "HOST", m.host).Replace("--image HOST/fitz --chart oci://HOST/charts --npm URL " +
		"--python URL/legacy/ --python-index URL/simple/ --nuget URL/index.json --crates URL")
}

// replace changes the answer at a path until the test ends.
func (m *mockRegistry) replace(t *testing.T, path string, handler http.HandlerFunc) {
	set := func(handler http.HandlerFunc) {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.replaced[path] = handler
	}
	set(handler)
	t.Cleanup(func() { set(nil) })
}

// reply returns a handler with a fixed answer, in which URL stands for the server's.
func reply(code int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(code)
		fmt.Fprint(w, strings.ReplaceAll(body, "URL", "http://"+r.Host))
	}
}

// handleOCI denies everything to a token that may not push, as Docker Hub does for a repository that does not exist.
func handleOCI(t *testing.T, mux *http.ServeMux) {
	mux.HandleFunc("/token", func(w http.ResponseWriter, r *http.Request) {
		_, password, _ := r.BasicAuth()
		fmt.Fprintf(w, `{"token": "push-%t"}`, password == secret && strings.Contains(r.URL.RawQuery, "push"))
	})
	mux.HandleFunc("/v2/", func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Header.Get("Authorization") != "Bearer push-true":
			w.Header().Set("Www-Authenticate", `Bearer realm="http://`+r.Host+`/token",service="mock",error="insufficient_scope"`)
			http.Error(w, "insufficient_scope", http.StatusUnauthorized)
		case r.Method == http.MethodPost && strings.HasSuffix(r.URL.Path, "/blobs/uploads/"):
			w.Header().Set("Location", r.URL.Path+"1")
			w.WriteHeader(http.StatusAccepted)
		case r.Method == http.MethodPut, r.Method == http.MethodPatch:
			t.Errorf("a dry run sent %s %s", r.Method, r.URL)
		default:
			http.NotFound(w, r)
		}
	})
}

func (m *mockRegistry) handleNuget(mux *http.ServeMux) {
	mux.HandleFunc("GET /index.json", reply(http.StatusOK, `{"version": "3.0.0", "resources": [
		{"@id": "URL/flat/", "@type": "PackageBaseAddress/3.0.0"}, {"@id": "URL/api/v2/package", "@type": "PackagePublish/2.0.0"}]}`))
	withKey := func(key string, next http.HandlerFunc) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("X-Nuget-Apikey") != key {
				http.Error(w, "The specified API key is invalid", http.StatusForbidden)
				return
			}
			next(w, r)
		}
	}
	mux.HandleFunc("POST /api/v2/package/create-verification-key/{id}", withKey(secret, reply(http.StatusOK, `{"Key": "once"}`)))
	mux.HandleFunc("GET /api/v2/verifykey/{id}/{version}", withKey("once", reply(http.StatusOK, "")))
	mux.HandleFunc("PUT /api/v2/package/", func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		m.pushed = append(m.pushed, r.Header.Get("X-Nuget-Apikey"))
		w.WriteHeader(http.StatusCreated)
	})
}
