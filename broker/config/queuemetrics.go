package config

import (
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
