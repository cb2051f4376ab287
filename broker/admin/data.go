package admin

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"strconv"
	"time"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/backup"
)

// Data is what the interface needs of the store and its domains.
type Data struct {
	// Backup returns an error without writing when the store is not open.
	Backup      func(ctx context.Context, w io.Writer) error
	KVRoutes    Lister[adminapi.KVRoute]
	Streams     Lister[adminapi.Stream]
	Retention   Lister[adminapi.RetentionSetting]
	Consumers   Lister[adminapi.StreamConsumer]
	Schedules   Lister[adminapi.Schedule]
	DropRecords func(ctx context.Context, family uint32, sel pattern.Selector, offset uint64, at time.Time, dry bool) (adminapi.Changed, error)
}

func (o Options) dataPages() map[string]http.Handler {
	return map[string]http.Handler{
		settings.AdminPathBackup:   http.HandlerFunc(o.backup),
		settings.AdminPathKVRoutes: byRoute("routes", &route.KV, o.KVRoutes, func(x adminapi.KVRoute) string { return x.Route }),
		settings.AdminPathStreams:  byRoute("streams", &route.Stream, o.Streams, func(x adminapi.Stream) string { return x.Route }),
		settings.AdminPathStreamRetention: byRoute("settings", &route.Stream, o.Retention,
			func(x adminapi.RetentionSetting) string { return x.Route }),
		settings.AdminPathSchedules:  byRoute("schedules", &route.Schedule, o.Schedules, func(x adminapi.Schedule) string { return x.Route }),
		settings.AdminPathStreamDrop: o.change(o.dropRecords),
		settings.AdminPathStreamConsumers: byRoute("consumers", &route.Queue, o.Consumers,
			func(x adminapi.StreamConsumer) string { return x.Queue }),
	}
}

// change serves a change in a family, and logs it. run changes nothing if q has a mistake.
func (o Options) change(
	run func(ctx context.Context, family uint32, q *parameters) (adminapi.Changed, error),
) slowEndpoint {
	return func(r *http.Request) (any, error) {
		q := strictQuery(r)
		changed, err := run(r.Context(), q.positive("family"), q)
		if _, rejected := errors.AsType[*rejection](err); !rejected {
			o.Log.Info("admin change", "path", r.URL.Path, "query", q.logged(), "count", changed.Count,
				"complete", err == nil, "remote", r.RemoteAddr)
		}
		return changed, err
	}
}

func (d Data) dropRecords(ctx context.Context, family uint32, q *parameters) (adminapi.Changed, error) {
	sel := q.Selector("selector", &route.Stream)
	var at time.Time
	offset, err := strconv.ParseUint(q.Get("before"), 10, 64)
	if err != nil {
		at, err = time.Parse(time.RFC3339, q.Get("before"))
	}
	q.require(err == nil, "before", "an offset or a time such as 2026-01-02T15:04:05Z")
	dry := q.Flag("dry_run")
	if q.wrong != nil {
		return adminapi.Changed{}, q.wrong
	}
	return d.DropRecords(ctx, family, sel, offset, at, dry)
}

func (o Options) backup(w http.ResponseWriter, r *http.Request) {
	writeCopy(w, r, o.Log, o.Backup)
}

// writeCopy answers with a backup or an export.
func writeCopy(w http.ResponseWriter, r *http.Request, log *slog.Logger, write func(context.Context, io.Writer) error) {
	w.Header().Set("Content-Type", "application/octet-stream")
	out := steady(w, r)
	err := write(r.Context(), out)
	if store.IsCorruption(err) {
		log.Error("a backup has failed on corrupt data", "error", err)
	}
	if err != nil && out.bytes == 0 {
		extendWrite(w)
		refuseError(w, familyError(err))
		return
	}
	log.Info("backup", "bytes", out.bytes, "complete", err == nil, "remote", r.RemoteAddr)
	if err != nil { // the status is sent, so the reason goes into the body, which must still break off
		_ = backup.WriteFailure(out, err.Error()) // the client may be gone
		_ = http.NewResponseController(w).Flush()
		panic(http.ErrAbortHandler)
	}
}

// steadyWriter lets an answer take any time, while the client takes each part within a window.
type steadyWriter struct {
	http.ResponseWriter
	window time.Duration
	bytes  int
}

// steady returns the writer for the answer to a request. The reader of an export is often an
// import, which may itself wait for readWindow.
func steady(w http.ResponseWriter, r *http.Request) *steadyWriter {
	if r.URL.Path == settings.AdminPathFamilyExport {
		return &steadyWriter{ResponseWriter: w, window: readWindow}
	}
	return &steadyWriter{ResponseWriter: w, window: writeWindow}
}

func (s *steadyWriter) WriteHeader(status int) {
	extendWriteBy(s.ResponseWriter, s.window)
	s.ResponseWriter.WriteHeader(status)
}

func (s *steadyWriter) Write(p []byte) (int, error) {
	extendWriteBy(s.ResponseWriter, s.window)
	s.bytes += len(p)
	return s.ResponseWriter.Write(p)
}

func (s *steadyWriter) Unwrap() http.ResponseWriter { return s.ResponseWriter }

// writeWindow is how long a client may take for one part of an answer.
const writeWindow = 10 * time.Second

func extendWrite(w http.ResponseWriter) { extendWriteBy(w, writeWindow) }

func extendWriteBy(w http.ResponseWriter, window time.Duration) {
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(window)) // a writer without deadlines needs none
}
