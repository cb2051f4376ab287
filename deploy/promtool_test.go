package deploy

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/internal/testenv/testtool"
)

// testRules runs "promtool test rules" on a file.
func testRules(t *testing.T, file string) {
	t.Helper()
	tool := testtool.Require(t, "promtool")
	if out, err := exec.CommandContext(t.Context(), tool, "test", "rules", file).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestAlertsFire(t *testing.T) {
	const file = "prometheus/alerts_test.yml"
	read(t, file) // go test runs a cached test again only for files that the test itself opens
	read(t, alertsFile)
	testRules(t, file)
}

// readyTest takes the query of the panel Ready. Broker a lives, and broker b dies after 10 minutes.
const readyTest = `tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="j", instance="a"}', values: 1x30}
      - {series: 'fitz_ready{job="j", instance="a"}', values: 1x30}
      - {series: 'up{job="j", instance="b"}', values: 1x10 0x20}
      - {series: 'fitz_ready{job="j", instance="b"}', values: 1x10 stale}
    promql_expr_test:
      - expr: %q
        eval_time: 12m
        exp_samples:
          - {labels: 'fitz_ready{job="j", instance="a"}', value: 1}
          - {labels: '{job="j", instance="b"}', value: 0}
`

func TestDashboardShowsADeadBrokerAsNotReady(t *testing.T) {
	var dashboard struct {
		Panels []struct {
			Type, Title string
			Targets     []struct {
				Expr    string
				Instant bool
			}
		}
	}
	if err := json.Unmarshal([]byte(read(t, dashboardFile)), &dashboard); err != nil {
		t.Fatal(err)
	}
	var ready string
	for _, p := range dashboard.Panels {
		for _, target := range p.Targets {
			if p.Type == "stat" && !target.Instant {
				t.Errorf("%s queries a range, so it keeps showing the last value of a dead broker", p.Title)
			}
			if p.Title == "Ready" {
				ready = strings.NewReplacer("$job", "j", "$instance", "a|b").Replace(target.Expr)
			}
		}
	}
	file := filepath.Join(t.TempDir(), "ready_test.yml")
	if err := os.WriteFile(file, fmt.Appendf(nil, readyTest, ready), 0o600); err != nil {
		t.Fatal(err)
	}
	testRules(t, file)
}
