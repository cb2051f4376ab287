package program

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/broker/config"
)

func TestJSONLogEscapesWhatATerminalWouldObey(t *testing.T) {
	const subject = "a\u009b31m\u202eb\x7f\x1b ü"
	var out strings.Builder
	logger(&config.Config{LogJSON: true}, &out).Info("audit", "subject", subject)
	var line struct{ Subject string }
	if err := json.Unmarshal([]byte(out.String()), &line); err != nil || line.Subject != subject {
		t.Errorf("%q has the subject %q: %v", out.String(), line.Subject, err)
	}
	if strings.ContainsAny(out.String(), "\u009b\u202e\x7f\x1b") || !strings.Contains(out.String(), "ü") {
		t.Errorf("the line is %q", out.String())
	}
}
