package config

import (
	"slices"

	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// queueMetrics reads the selectors of the queues that have metrics of their own.
func (b *builder) queueMetrics() {
	v := b.setting(settings.SettingQueueMetrics)
	for _, text := range v.list {
		selector, err := route.Queue.ParseSelector(text)
		if err != nil {
			b.problem(v.from, "%s: %q is not a selector such as queue://acme/**: %v", settings.SettingQueueMetrics.Name, text, err)
			continue
		}
		b.config.QueueMetrics = append(b.config.QueueMetrics, selector)
	}
}

// checkQueueMetrics warns if no scrape could get the series of single queues, whose labels have routes.
func (b *builder) checkQueueMetrics() {
	c := b.config
	scraped := slices.ContainsFunc(c.Listeners, func(l Listener) bool { return l.Transport == TransportAdmin })
	if len(c.QueueMetrics) > 0 && scraped && c.HidesTenants(c.Listeners) {
		v, _ := b.lookup(settings.SettingQueueMetrics)
		b.warn(v.from, "%s has no effect: clients must authenticate, so /metrics shows routes only with an admin token; set %s or %s",
			settings.SettingQueueMetrics.Name, settings.SettingAdminTokensFile.Name, settings.SettingAdminOpenReads.Name)
	}
}
