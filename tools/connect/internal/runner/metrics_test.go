package runner

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/tools/connect/internal/config"
)

func TestInvalidSeriesFailsNoScrape(t *testing.T) {
	var log strings.Builder
	r := &Runner{File: &config.Runner{}, Log: slog.New(slog.NewTextHandler(&log, nil))}
	r.track("valid", &report{})
	r.track("\xff", &report{})
	answer := httptest.NewRecorder()
	r.Metrics().ServeHTTP(answer, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	if answer.Code != http.StatusOK || !strings.Contains(answer.Body.String(), `fitz_connect_running{connector="valid"}`) {
		t.Errorf("%d: %s", answer.Code, answer.Body)
	}
	if !strings.Contains(log.String(), "fitz_connect_running") {
		t.Errorf("the log does not name the metric: %q", log.String())
	}
}
