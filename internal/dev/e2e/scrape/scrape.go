// Package scrape reads the metrics of a broker.
package scrape

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
)

var client = http.Client{Timeout: time.Minute}

// Sums returns the named counters and gauges of the admin listener at address, each summed over its labels. One that is missing is
// an error, so that it cannot pass for zero.
func Sums(ctx context.Context, address string, names ...string) (map[string]float64, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+"/metrics", nil)
	if err != nil {
		return nil, err
	}
	response, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(response.Body)
	if err != nil {
		return nil, fmt.Errorf("metrics, %s: %w", response.Status, err)
	}
	sums := map[string]float64{}
	for _, name := range names {
		if families[name] == nil {
			return nil, fmt.Errorf("the broker has no metric %s", name)
		}
		for _, m := range families[name].GetMetric() {
			sums[name] += m.GetCounter().GetValue() + m.GetGauge().GetValue()
		}
	}
	return sums, nil
}
