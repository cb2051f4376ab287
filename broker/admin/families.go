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
		settings.AdminPathFamilyThaw:   http.HandlerFunc(o.thawFamily),
		settings.AdminPathFamilyDrop:   o.familyChange(m.Drop),
		settings.AdminPathFamilyExport: http.HandlerFunc(o.exportFamily),
		settings.AdminPathFamilyImport: http.HandlerFunc(o.importFamily),
	}
}

func familyNumber(r *http.Request) (uint32, *parameters) {
	q := &parameters{}
	q.Values, q.wrong = strictQuery(r)
	return q.positive("number"), q
}

func (o Options) familyChange(change func(family uint32) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		family, q := familyNumber(r)
		if q.wrong != nil {
			q.wrong.refuse(w)
			return
		}
		o.answerFamily(w, r, family, change(family), false)
	}
}

func (o Options) thawFamily(w http.ResponseWriter, r *http.Request) {
	family, q := familyNumber(r)
	empty := q.flag("empty")
	if q.wrong != nil {
		q.wrong.refuse(w)
		return
	}
	o.answerFamily(w, r, family, o.Families.Manager.Thaw(family, empty), false)
}

func (o Options) exportFamily(w http.ResponseWriter, r *http.Request) {
	family, q := familyNumber(r)
	if q.wrong != nil {
		q.wrong.refuse(w)
		return
	}
	export := func(ctx context.Context, out io.Writer) error { return o.Families.Manager.Export(ctx, family, out) }
	writeCopy(w, r, o.Log.With("family", family), export, refuseFamily)
}

func (o Options) importFamily(w http.ResponseWriter, r *http.Request) {
	body := newSteadyBody(w, r)
	defer body.discardRest()
	family, q := familyNumber(r)
	i := families.Import{Input: body, Bytes: q.number("bytes", 0), Move: q.flag("move")}
	if q.Has("from") {
		i.From = q.positive("from")
	}
	if q.wrong != nil {
		q.wrong.refuse(w)
		return
	}
	rows, err := o.Families.Manager.Import(r.Context(), family, i)
	o.answerFamily(w, r, family, err, rows == 0)
}

// answerFamily logs a change, and answers with the family as it is now.
func (o Options) answerFamily(w http.ResponseWriter, r *http.Request, family uint32, err error, importedEmpty bool) {
	extendWrite(w) // the change may have taken longer than the server allows a request
	o.Log.Info("admin change", "path", r.URL.Path, "query", r.URL.Query().Encode(), "complete", err == nil, "remote", r.RemoteAddr)
	if err != nil {
		refuseFamily(w, err)
		return
	}
	tenant := o.Families.Describe(family)
	tenant.ImportedEmpty = importedEmpty
	answerJSON(w, http.StatusOK, tenant)
}

func refuseFamily(w http.ResponseWriter, err error) {
	for _, known := range []struct {
		error
		status int
		code   string
	}{
		{families.ErrUnknown, http.StatusBadRequest, "number.invalid"},
		{families.ErrOldFormat, http.StatusConflict, "cluster.upgrading"},
		{families.ErrBusy, http.StatusConflict, "family.busy"},
		{families.ErrNotFrozen, http.StatusConflict, "family.not_frozen"},
		{families.ErrNotEmpty, http.StatusConflict, "family.not_empty"},
		{families.ErrEmpty, http.StatusConflict, "family.empty"},
		{families.ErrInput, http.StatusUnprocessableEntity, "import.invalid"},
		{families.ErrFrozen, http.StatusServiceUnavailable, "family.frozen"},
	} {
		if errors.Is(err, known.error) {
			refuse(w, known.status, known.code, "", err.Error())
			return
		}
	}
	refuseStorage(w, err)
}

// livePaths have the parameter family, and need none of its stored data. They work while it is frozen.
var livePaths = []string{
	settings.AdminPathLeases, settings.AdminPathNoticeSubscriptions, settings.AdminPathRPCWorkers, settings.AdminPathRPCRoutes,
	settings.AdminPathSessions, settings.AdminPathRevocations, settings.AdminPathRevocationAdd, settings.AdminPathRevocationRemove,
}

// serve passes a request to its page. One that uses a family's stored data is rejected while the family is frozen, because it would
// find no data.
func (f Families) serve(page http.Handler, w http.ResponseWriter, r *http.Request) {
	family, wrong := positive(r.URL.Query(), "family")
	usesData := slices.Contains(settings.AdminPaths[r.URL.Path].Parameters, "family") && !slices.Contains(livePaths, r.URL.Path)
	if f.Manager == nil || wrong != nil || !usesData {
		page.ServeHTTP(w, r)
		return
	}
	ctx, leave, err := f.Manager.Enter(r.Context(), family)
	if err != nil {
		refuseFamily(w, err)
		return
	}
	defer leave()
	page.ServeHTTP(w, r.WithContext(ctx))
}
