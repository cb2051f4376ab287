package admin

import (
	"context"
	"errors"
	"io"
	"net/http"
	"slices"

	"github.com/fitzwire/fitz/broker/families"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// Families is what the interface needs to move a family.
type Families struct {
	Manager  *families.Manager
	Describe func(family uint32) adminapi.Tenant
}

// The parameter of these paths is number and not family, so a token for one family gets none of them: its holder could thaw a family
// that has moved, or import rows that no client could write.
func (o Options) familyPages() map[string]http.Handler {
	m := o.Families.Manager
	return map[string]http.Handler{
		settings.AdminPathFamilyFreeze: o.familyChange(m.Freeze),
		settings.AdminPathFamilyThaw:   slowEndpoint(o.thawFamily),
		settings.AdminPathFamilyDrop:   o.familyChange(m.Drop),
		settings.AdminPathFamilyExport: http.HandlerFunc(o.exportFamily),
		settings.AdminPathFamilyImport: http.HandlerFunc(o.importFamily),
	}
}

func familyNumber(r *http.Request) (uint32, *parameters) {
	q := strictQuery(r)
	return q.positive("number"), q
}

func (o Options) familyChange(change func(family uint32) error) slowEndpoint {
	return func(r *http.Request) (any, error) {
		family, q := familyNumber(r)
		if q.wrong != nil {
			return nil, q.wrong
		}
		return o.familyChanged(r, family, change(family))
	}
}

func (o Options) thawFamily(r *http.Request) (any, error) {
	family, q := familyNumber(r)
	empty := q.Flag("empty")
	if q.wrong != nil {
		return nil, q.wrong
	}
	return o.familyChanged(r, family, o.Families.Manager.Thaw(family, empty))
}

func (o Options) exportFamily(w http.ResponseWriter, r *http.Request) {
	family, q := familyNumber(r)
	if q.wrong != nil {
		refuseError(w, q.wrong)
		return
	}
	export := func(ctx context.Context, out io.Writer) error { return o.Families.Manager.Export(ctx, family, out) }
	writeCopy(w, r, o.Log.With("family", family), export)
}

func (o Options) importFamily(w http.ResponseWriter, r *http.Request) {
	body := newSteadyBody(w, r)
	defer body.discardRest()
	family, q := familyNumber(r)
	i := families.Import{Input: body, Bytes: q.number("bytes", 0), Move: q.Flag("move")}
	if q.Has("from") {
		i.From = q.positive("from")
	}
	if q.wrong != nil {
		refuseError(w, q.wrong)
		return
	}
	rows, err := o.Families.Manager.Import(r.Context(), family, i)
	extendWrite(w) // the import may have taken longer than the server allows a request
	tenant, err := o.familyChanged(r, family, err)
	tenant.ImportedEmpty = rows == 0
	answerResult(w, tenant, err)
}

// familyChanged logs a change, and returns the family as it is now.
func (o Options) familyChanged(r *http.Request, family uint32, err error) (adminapi.Tenant, error) {
	o.Log.Info("admin change", "path", r.URL.Path, "query", r.URL.Query().Encode(), "complete", err == nil, "remote", r.RemoteAddr)
	if err != nil {
		return adminapi.Tenant{}, familyError(err)
	}
	return o.Families.Describe(family), nil
}

// familyError turns the errors of package families into rejections.
func familyError(err error) error {
	for _, known := range []rejection{
		{http.StatusBadRequest, "number.invalid", families.ErrUnknown},
		{http.StatusConflict, "cluster.upgrading", families.ErrOldFormat},
		{http.StatusConflict, "family.busy", families.ErrBusy},
		{http.StatusConflict, "family.not_frozen", families.ErrNotFrozen},
		{http.StatusConflict, "family.not_empty", families.ErrNotEmpty},
		{http.StatusConflict, "family.empty", families.ErrEmpty},
		{http.StatusUnprocessableEntity, "import.invalid", families.ErrInput},
		{http.StatusServiceUnavailable, "family.frozen", families.ErrFrozen},
	} {
		if errors.Is(err, known.error) {
			return &rejection{known.status, known.code, err}
		}
	}
	return err
}

// livePaths have the parameter family, and need none of its stored data. They work while it is frozen.
var livePaths = []string{
	settings.AdminPathLeases, settings.AdminPathNoticeSubscriptions, settings.AdminPathRPCWorkers, settings.AdminPathRPCRoutes,
	settings.AdminPathSessions, settings.AdminPathRevocations, settings.AdminPathRevocationAdd, settings.AdminPathRevocationRemove,
}

// serve passes a request to its page. One that uses a family's stored data is rejected while the family is frozen, because it would
// find no data.
func (f Families) serve(page http.Handler, w http.ResponseWriter, r *http.Request) {
	q := queryOf(r)
	family := q.positive("family")
	usesData := slices.Contains(settings.AdminPaths[r.URL.Path].Parameters, "family") && !slices.Contains(livePaths, r.URL.Path)
	if f.Manager == nil || q.wrong != nil || !usesData {
		page.ServeHTTP(w, r)
		return
	}
	ctx, leave, err := f.Manager.Enter(r.Context(), family)
	if err != nil {
		refuseError(w, familyError(err))
		return
	}
	defer leave()
	page.ServeHTTP(w, r.WithContext(ctx))
}
