package examples

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/sdk-templates/go/adapters/internal/adaptertest"
)

func TestExamples(t *testing.T) {
	for name, want := range map[string]string{
		"watermill": "invoice for tea\n",
		"telemetry": "fitz.queue.send queue://acme/shop/orders (producer), has a parent: false\n" +
			"fitz.queue.process queue://acme/shop/orders (consumer), has a parent: true\n",
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv(fitz.EnvURL, adaptertest.StartFitzd(t).URL)
			var log strings.Builder
			program := exec.CommandContext(t.Context(), "go", "run", "./"+name)
			program.Stderr = &log
			if out, err := program.Output(); err != nil || string(out) != want {
				t.Errorf("printed %q, want %q: %v\n%s", out, want, err, &log)
			}
		})
	}
}
