package deploy

import (
	"os"
	"path"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/wire"
)

// The tests that need Helm are in internal/dev/e2e/kubetest.
func TestChartHasTheReleasesVersion(t *testing.T) {
	if !strings.Contains(read(t, "helm/Chart.yaml"), "\nversion: "+wire.SpecVersion+"\n") {
		t.Errorf("set the version in deploy/helm/Chart.yaml to %s", wire.SpecVersion)
	}
}

// A link would leave the chart, so that a copy of its directory would not load.
func TestChartHasCopiesOfTheAlertsAndTheDashboard(t *testing.T) {
	for _, original := range []string{alertsFile, dashboardFile} {
		name := "helm/files/" + path.Base(original)
		if info, err := os.Lstat(name); err != nil || !info.Mode().IsRegular() || read(t, name) != read(t, original) {
			t.Errorf("deploy/%s is no copy of deploy/%s: run ./task gen", name, original)
		}
	}
}
