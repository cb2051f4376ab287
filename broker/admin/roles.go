package admin

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/scrape"
)

// Holder is who an admin token belongs to, and what it may do. It is zero for a request
// without a token.
type Holder struct {
	Name   string
	Role   string // one of settings.AdminRoles
	Family uint32 // the only one that it may see and change; 0 for all
}

// Root holds the token of the settings admin_token and admin_token_file.
var Root = Holder{Name: settings.SettingAdminToken.Name, Role: settings.AdminRoleAdmin}

// Has reports whether the holder has a role or a higher one. So does a request that needs no token
// and has none.
func (h Holder) Has(role string) bool {
	return h == Holder{} || slices.Index(settings.AdminRoles, h.Role) >= slices.Index(settings.AdminRoles, role)
}

// Sees reports whether the holder may see and change a family.
func (h Holder) Sees(family uint32) bool { return h.Family == 0 || h.Family == family }

type holderKey struct{}

// holderOf returns the holder of a request that confine has returned.
func holderOf(r *http.Request) Holder {
	holder, _ := r.Context().Value(holderKey{}).(Holder)
	return holder
}

// confine returns the request as the holder may make it, or why it may not.
func (h Holder) confine(r *http.Request, path settings.AdminPath) (_ *http.Request, denial string) {
	if !h.Has(path.Role) {
		return nil, fmt.Sprintf("this path needs the role %s, and the admin token has the role %s", path.Role, h.Role)
	}
	r = r.Clone(context.WithValue(r.Context(), holderKey{}, h))
	if h.Family == 0 || path.Open || path.Scoped {
		return r, ""
	}
	family := fmt.Sprint(h.Family)
	denial = "the admin token is only for tenant " + family
	if !slices.Contains(path.Parameters, "family") {
		return nil, denial + ", and this path concerns the whole broker"
	}
	if !r.URL.Query().Has("family") {
		r.URL.RawQuery = "family=" + family + "&" + r.URL.RawQuery
	}
	// As the page will parse it, which drops a part or all of a malformed query.
	if query, _ := url.ParseQuery(r.URL.RawQuery); !slices.Equal(query["family"], []string{family}) {
		return nil, denial
	}
	return r, ""
}

// metricsPage serves the metrics. A token for one family gets only the series with that family's label, and with
// HideTenants nobody gets those that name a route.
func (o Options) metricsPage() http.Handler {
	public := o.Metrics
	if o.HideTenants {
		namesRoute := func(l *dto.LabelPair) bool { return l.GetName() == "route" }
		public = someSeries(o.Metrics, func(s *dto.Metric) bool { return !slices.ContainsFunc(s.Label, namesRoute) })
	}
	all := scrape.Handler(public, o.Log)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if family := holderOf(r).Family; family != 0 {
			scrape.Handler(familySeries(o.Metrics, fmt.Sprint(family)), o.Log).ServeHTTP(w, r)
		} else {
			all.ServeHTTP(w, r)
		}
	})
}

func familySeries(all prometheus.Gatherer, family string) prometheus.GathererFunc {
	ofFamily := func(l *dto.LabelPair) bool { return l.GetName() == "family" && l.GetValue() == family }
	return someSeries(all, func(s *dto.Metric) bool { return slices.ContainsFunc(s.Label, ofFamily) })
}

func someSeries(all prometheus.Gatherer, keep func(*dto.Metric) bool) prometheus.GathererFunc {
	return func() ([]*dto.MetricFamily, error) {
		metrics, err := all.Gather()
		for _, m := range metrics {
			m.Metric = slices.DeleteFunc(m.Metric, func(s *dto.Metric) bool { return !keep(s) })
		}
		metrics = slices.DeleteFunc(metrics, func(m *dto.MetricFamily) bool { return len(m.Metric) == 0 })
		if len(metrics) == 0 {
			return nil, nil // an error about other series must not fail this scrape
		}
		return metrics, err
	}
}
