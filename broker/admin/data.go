package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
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
	Queues      Lister[adminapi.Queue]
	DeadLetters DeadLetterLister
	Streams     Lister[adminapi.Stream]
	Retention   Lister[adminapi.RetentionSetting]
	Consumers   Lister[adminapi.StreamConsumer]
	Schedules   Lister[adminapi.Schedule]
	Jobs        JobControl

	RetryDead, DropDead, Cancel DeadChange
	Purge                       func(ctx context.Context, family uint32, queue pattern.Route) (adminapi.Changed, error)
	DropRecords                 func(ctx context.Context, family uint32, sel pattern.Selector, offset uint64, at time.Time, dry bool) (adminapi.Changed, error)
}

// DeadChange changes the chosen messages of a queue.
type DeadChange func(ctx context.Context, family uint32, queue pattern.Route, chosen func(id uint64) bool) (adminapi.Changed, error)

// storageUnavailable is the code of what the store does not take.
const storageUnavailable = "storage.unavailable"

// storageCode returns the code of an error of the store.
func storageCode(err error) string {
	if store.IsCorruption(err) {
		return "storage.corrupt"
	}
	return storageUnavailable
}

func (o Options) dataPages() map[string]http.Handler {
	return map[string]http.Handler{
		settings.AdminPathBackup:      http.HandlerFunc(o.backup),
		settings.AdminPathKVRoutes:    byRoute("routes", &route.KV, o.KVRoutes, func(x adminapi.KVRoute) string { return x.Route }),
		settings.AdminPathQueues:      byRoute("queues", &route.Queue, o.Queues, func(x adminapi.Queue) string { return x.Route }),
		settings.AdminPathDeadLetters: deadLetters(o.DeadLetters),
		settings.AdminPathStreams:     byRoute("streams", &route.Stream, o.Streams, func(x adminapi.Stream) string { return x.Route }),
		settings.AdminPathStreamRetention: byRoute("settings", &route.Stream, o.Retention,
			func(x adminapi.RetentionSetting) string { return x.Route }),
		settings.AdminPathSchedules:   byRoute("schedules", &route.Schedule, o.Schedules, func(x adminapi.Schedule) string { return x.Route }),
		settings.AdminPathDeadRetry:   changePage{o.Log, o.RetryDead.run},
		settings.AdminPathDeadDrop:    changePage{o.Log, o.DropDead.run},
		settings.AdminPathQueueCancel: changePage{o.Log, o.Cancel.run},
		settings.AdminPathQueuePurge:  changePage{o.Log, o.purge},
		settings.AdminPathStreamDrop:  changePage{o.Log, o.dropRecords},

		settings.AdminPathQueueConfigure: changePage{o.Log, o.Jobs.configure},
		settings.AdminPathQueueGroups:    paged("groups", o.Jobs.groups, nil),
		settings.AdminPathQueueJob:       http.HandlerFunc(o.Jobs.job),
		settings.AdminPathQueueFinished: paged("jobs", o.Jobs.finished, func(x adminapi.QueueJob) string {
			return x.ID
		}),
		settings.AdminPathStreamConsumers: byRoute("consumers", &route.Queue, o.Consumers,
			func(x adminapi.StreamConsumer) string { return x.Queue }),
	}
}

// mistake is a parameter that is missing or wrong.
type mistake struct {
	parameter string
	error
}

func (m *mistake) refuse(w http.ResponseWriter) {
	reason := ""
	if e := (*pattern.Error)(nil); errors.As(m.error, &e) {
		reason = e.Reason.String()
	}
	refuse(w, http.StatusBadRequest, m.parameter+".invalid", reason, m.Error())
}

// positive returns a parameter that is a number from 1 on.
func positive(query url.Values, name string) (uint32, *mistake) {
	n, err := strconv.ParseUint(query.Get(name), 10, 32)
	if err != nil || n == 0 {
		return 0, &mistake{name, fmt.Errorf("%s must be a number, at least 1", name)}
	}
	return uint32(n), nil
}

// strictQuery returns the parameters of a change. It rejects what it does not understand, because that part may be the
// one that limits the change, such as dry_run.
func strictQuery(r *http.Request) (url.Values, *mistake) {
	query, err := url.ParseQuery(r.URL.RawQuery)
	for name, values := range query {
		if len(values) > 1 || !slices.Contains(settings.AdminPaths[r.URL.Path].Parameters, name) {
			err = fmt.Errorf("the parameter %q is unknown or given twice", name)
		}
	}
	if err != nil {
		return nil, &mistake{"query", err}
	}
	return query, nil
}

// changePage serves a change in a family, and logs it.
type changePage struct {
	log *slog.Logger
	run func(ctx context.Context, family uint32, query url.Values) (adminapi.Changed, error)
}

func (p changePage) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var family uint32
	query, wrong := strictQuery(r)
	if wrong == nil {
		family, wrong = positive(query, "family")
	}
	if wrong != nil {
		wrong.refuse(w)
		return
	}
	changed, err := p.run(r.Context(), family, query)
	extendWrite(w) // the change may have taken longer than the server allows a request
	if errors.As(err, &wrong) {
		wrong.refuse(w)
		return
	}
	p.log.Info("admin change", "path", r.URL.Path, "query", query.Encode(), "count", changed.Count, "complete", err == nil, "remote", r.RemoteAddr)
	if err != nil {
		refuseStorage(w, err)
		return
	}
	answerJSON(w, http.StatusOK, changed)
}

func (change DeadChange) run(ctx context.Context, family uint32, query url.Values) (adminapi.Changed, error) {
	queue, err := route.Queue.ParseRoute(query.Get("route"))
	if err != nil {
		return adminapi.Changed{}, &mistake{"route", err}
	}
	all, ids := query.Get("ids") == "all", map[uint64]bool{}
	for text := range strings.SplitSeq(query.Get("ids"), ",") {
		id, err := strconv.ParseUint(text, 10, 64)
		if err != nil && !all {
			return adminapi.Changed{}, &mistake{"ids", errors.New("ids must be comma-separated numbers, or all")}
		}
		ids[id] = true
	}
	return change(ctx, family, queue, func(id uint64) bool { return all || ids[id] })
}

func (d Data) purge(ctx context.Context, family uint32, query url.Values) (adminapi.Changed, error) {
	queue, err := route.Queue.ParseRoute(query.Get("route"))
	if err != nil {
		return adminapi.Changed{}, &mistake{"route", err}
	}
	return d.Purge(ctx, family, queue)
}

func (d Data) dropRecords(ctx context.Context, family uint32, query url.Values) (adminapi.Changed, error) {
	sel, err := route.Stream.ParseSelector(query.Get("selector"))
	if err != nil {
		return adminapi.Changed{}, &mistake{"selector", err}
	}
	var at time.Time
	offset, err := strconv.ParseUint(query.Get("before"), 10, 64)
	if err != nil {
		if at, err = time.Parse(time.RFC3339, query.Get("before")); err != nil {
			return adminapi.Changed{}, &mistake{"before", errors.New("before must be an offset or a time such as 2026-01-02T15:04:05Z")}
		}
	}
	dry := query.Get("dry_run")
	if query.Has("dry_run") && dry != "true" && dry != "false" {
		return adminapi.Changed{}, &mistake{"dry_run", errors.New("dry_run must be true or false")}
	}
	return d.DropRecords(ctx, family, sel, offset, at, dry == "true")
}

func refuseStorage(w http.ResponseWriter, err error) {
	refuse(w, http.StatusServiceUnavailable, storageCode(err), "", err.Error())
}

func (o Options) backup(w http.ResponseWriter, r *http.Request) {
	writeCopy(w, r, o.Log, o.Backup, refuseStorage)
}

// writeCopy answers with a backup or an export. reject answers an error that precedes the first byte.
func writeCopy(
	w http.ResponseWriter, r *http.Request, log *slog.Logger,
	write func(context.Context, io.Writer) error, reject func(http.ResponseWriter, error),
) {
	w.Header().Set("Content-Type", "application/octet-stream")
	out := &steadyWriter{w: w, window: windowOf(r)}
	err := write(r.Context(), out)
	if store.IsCorruption(err) {
		log.Error("a backup has failed on corrupt data", "error", err)
	}
	if err != nil && out.bytes == 0 {
		extendWrite(w)
		reject(w, err)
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
	w      http.ResponseWriter
	window time.Duration
	bytes  int
}

func (s *steadyWriter) Write(p []byte) (int, error) {
	extendWriteBy(s.w, s.window)
	s.bytes += len(p)
	return s.w.Write(p)
}

// writeWindow is how long a client may take for one part of an answer.
const writeWindow = 10 * time.Second

// windowOf returns how long a client may take for one part of the answer to a request. The reader of an export is often an import,
// which may itself wait for that long.
func windowOf(r *http.Request) time.Duration {
	if r.URL.Path == settings.AdminPathFamilyExport {
		return readWindow
	}
	return writeWindow
}

func extendWrite(w http.ResponseWriter) { extendWriteBy(w, writeWindow) }

func extendWriteBy(w http.ResponseWriter, window time.Duration) {
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(window)) // a writer without deadlines needs none
}
