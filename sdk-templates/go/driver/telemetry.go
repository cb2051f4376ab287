package driver

import (
	"context"
	"io"
	"maps"
	"slices"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// Recorder keeps what fitzotel reports. It is implemented in the adapters' module, because the SDK's module must not
// depend on OpenTelemetry.
type Recorder interface {
	// Instrument returns the option that makes a client report to the recorder.
	Instrument() fitz.Option
	// Read returns the result of telemetry.read.
	Read(ctx context.Context) (map[string]any, error)
}

// RunRecording is Run for a driver with the feature opentelemetry.
func RunRecording(in io.Reader, out, log io.Writer, recorder Recorder) int {
	return run(in, out, log, recorder)
}

// greeting returns the driver's hello.
func (d *driver) greeting() result {
	greeting := maps.Clone(hello)
	if d.recorder != nil {
		greeting["features"] = slices.Concat(hello["features"].([]string), []string{"opentelemetry"})
	}
	return greeting
}

func readTelemetry(ctx context.Context, c *call) (result, error) {
	if c.recorder == nil {
		return nil, &failure{"Unsupported", "driver.unsupported", c.Cmd}
	}
	return c.recorder.Read(ctx)
}
