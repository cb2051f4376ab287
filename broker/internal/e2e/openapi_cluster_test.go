package e2e_test

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"

	"github.com/fitzwire/fitz/broker/admin"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// checkCluster asks the paths of a cluster on a single broker, and on a node whose functions succeed and fail.
func (d *described) checkCluster() {
	d.t.Helper()
	ask := func(node admin.Cluster, path, query string, status int, exact bool) {
		d.t.Helper()
		request := httptest.NewRequest(strings.ToUpper(methodOf(path)), "http://localhost:4192"+path+query, nil)
		request.Header.Set("Authorization", "Bearer right")
		recorder := httptest.NewRecorder()
		admin.Handler(admin.Options{
			Cluster: node, Port: 4192, Metrics: scrapeNothing{}, Log: slog.New(slog.DiscardHandler), Token: func() string { return "right" },
		}).ServeHTTP(recorder, request)
		if recorder.Code != status {
			d.t.Fatalf("%s%s: %d %s, want %d", path, query, recorder.Code, recorder.Body, status)
		}
		d.check(path, recorder.Result(), exact)
	}
	var failure error
	node := admin.Cluster{
		Describe: func() adminapi.Cluster {
			return adminapi.Cluster{
				State: adminapi.ClusterStateLeader, Nodes: []adminapi.ClusterNode{{Role: adminapi.ClusterNodeRoleLeader}},
				Differences: []adminapi.ClusterDifference{{Node: "b"}},
			}
		},
		Checksum: func(context.Context) (adminapi.ClusterChecksum, error) {
			return adminapi.ClusterChecksum{Sha256: strings.Repeat("0", 64)}, failure
		},
		Handover: func(node string) (string, error) { return node, failure },
	}
	for _, path := range []string{settings.AdminPathCluster, settings.AdminPathClusterChecksum, settings.AdminPathClusterHandover} {
		ask(admin.Cluster{}, path, "", http.StatusNotFound, true)
		ask(node, path, "", http.StatusOK, false)
	}
	ask(node, settings.AdminPathClusterHandover, "?node=b", http.StatusOK, true)
	ask(node, settings.AdminPathClusterHandover, "?to=b", http.StatusBadRequest, true)
	failure = errors.New("node c is not reachable")
	ask(node, settings.AdminPathClusterHandover, "?node=c", http.StatusConflict, true)
	ask(node, settings.AdminPathClusterChecksum, "", http.StatusServiceUnavailable, false)
	failure = admin.ErrNoLeader
	ask(node, settings.AdminPathClusterHandover, "", http.StatusServiceUnavailable, true)
}
