package config

import (
	"log/slog"
	"os"
	"slices"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/reload"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

// replacedSecretsMax limits the replaced secrets that the log still hides, because an old connection may quote one.
const replacedSecretsMax = 1024

// Watch makes each endpoint follow its secret and certificate files, as the broker does: see kind.Endpoint.Latest. An
// endpoint's files are loaded together, and pass the same checks as at startup. Call it before any endpoint is used.
func (r *Runner) Watch(c clock.Clock, log *slog.Logger) {
	first := len(r.secrets)
	for name, e := range r.Endpoints {
		paths := slices.DeleteFunc(e.settings.Files(), func(path string) bool {
			info, err := os.Stat(path)
			return err == nil && !info.Mode().IsRegular() // a pipe can be read only once
		})
		if len(paths) == 0 {
			continue
		}
		o := reload.Options{
			Clock: c, Every: settings.FileCheckMs * time.Millisecond, Again: settings.FileRecheckMs * time.Millisecond,
			Log: log.With("endpoint", name), Kind: e.Kind, Set: &e.files,
		}
		versions := &struct{ kind.Versions }{} // the first version refers to it before reload.Open returns
		parse := func(contents [][]byte) (*kind.Endpoint, error) {
			f := e.settings.WithFiles(paths, contents)
			next := &readEndpoint(f, e.kinds).Endpoint
			if err := f.Err(); err != nil {
				return nil, err
			}
			r.noteSecrets(f.Secrets(), first)
			next.Versions = versions
			return next, nil
		}
		source, err := reload.Open(o, parse, runnerFileBytesMax, paths...)
		if err != nil { // a file has changed since ReadRunner
			o.Log.Error("files are not reloaded until the runner restarts", "error", err)
			continue
		}
		versions.Versions, e.Versions = source, source
	}
}

// FilesRejected reports whether the endpoint keeps its previous secrets and certificates, because one of its files is
// unreadable or invalid.
func (e *Endpoint) FilesRejected() bool { return len(e.files.Rejections()) > 0 }

// noteSecrets adds reloaded secrets to those that the log hides. Those from startup, which come first, always stay.
func (r *Runner) noteSecrets(secrets []string, first int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, secret := range secrets {
		if !slices.Contains(r.secrets, secret) {
			r.secrets = append(r.secrets, secret)
		}
	}
	if excess := len(r.secrets) - first - replacedSecretsMax; excess > 0 {
		r.secrets = slices.Delete(r.secrets, first, first+excess)
	}
	r.sortSecrets()
}
