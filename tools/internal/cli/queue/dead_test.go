package queue

import (
	"fmt"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/tools/internal/cli"
)

func TestManySupersededDeadLettersAreCounted(t *testing.T) {
	t.Parallel()
	var errs strings.Builder
	var ids []string
	for i := range supersededIDsMax + 3 {
		ids = append(ids, fmt.Sprint(i+1))
	}
	supersededIDs{"queue://r/a/k": ids}.note(&cli.App{Stdio: cli.Stdio{Stderr: &errs}})
	if want := fmt.Sprint(", ", supersededIDsMax, " and 3 more"); !strings.Contains(errs.String(), want) {
		t.Errorf("%q, want %q", errs.String(), want)
	}
}

func TestSeveralRetryRequestsKeepTheEarliestTime(t *testing.T) {
	t.Parallel()
	var total adminapi.Changed
	for _, at := range []string{"", "2030-01-01T00:00:00.5Z", "2030-01-01T00:00:00Z", "2031-01-01T00:00:00Z", ""} {
		addChanged(&total, adminapi.Changed{ReadyAt: at})
	}
	if total.ReadyAt != "2030-01-01T00:00:00Z" {
		t.Error(total.ReadyAt)
	}
}
