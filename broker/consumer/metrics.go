package consumer

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/pattern"
)

// Sample is part of domain.Domain. A family has series while it has consumers.
func (d *Domain) Sample() {
	m := d.metrics
	m.ConsumerLag.Reset()
	m.ConsumerStoppedSeconds.Reset()
	m.ConsumerRetentionRatio.Reset()
	m.ConsumerRouteLag.Reset()
	states := map[string]float64{}
	for number := uint32(1); number <= d.Store.Families(); number++ {
		d.sampleFamily(number, states)
	}
	for _, state := range stateNames {
		m.Consumers.WithLabelValues(state).Set(states[state])
	}
}

// sampleFamily exports the worst values of a family's consumers, and counts their states.
func (d *Domain) sampleFamily(number uint32, states map[string]float64) {
	var worst adminapi.StreamConsumer
	var selected []adminapi.StreamConsumer // for a series of their own
	consumers := 0
	d.visit(number, func(queue pattern.Route, item adminapi.StreamConsumer) {
		consumers++
		states[item.State]++
		worst.Lag, worst.StoppedSeconds = max(worst.Lag, item.Lag), max(worst.StoppedSeconds, item.StoppedSeconds)
		worst.RetentionPercent = max(worst.RetentionPercent, item.RetentionPercent)
		if slices.ContainsFunc(d.QueueMetrics, func(s pattern.Selector) bool { return s.Matches(queue) }) {
			selected = append(selected, item)
		}
	})
	if consumers == 0 {
		return
	}
	m, family := d.metrics, strconv.FormatUint(uint64(number), 10)
	m.ConsumerLag.WithLabelValues(family).Set(float64(worst.Lag))
	m.ConsumerStoppedSeconds.WithLabelValues(family).Set(worst.StoppedSeconds)
	m.ConsumerRetentionRatio.WithLabelValues(family).Set(float64(worst.RetentionPercent) / 100)

	slices.SortStableFunc(selected, func(a, b adminapi.StreamConsumer) int { return cmp.Compare(b.Lag, a.Lag) })
	share := d.Limits.StreamConsumerMetricsSeriesMax / int64(d.Store.Families())
	for _, x := range selected[:min(int64(len(selected)), share)] {
		m.ConsumerRouteLag.WithLabelValues(family, x.Queue).Set(float64(x.Lag))
	}
}
