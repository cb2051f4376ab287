package consumer

import (
	"time"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/pattern"
)

// lagging is a consumer's description, with what is needed to find the age of its lag.
type lagging struct {
	item      adminapi.StreamConsumer
	queue     pattern.Route
	offeredMs uint64 // as in consumer
}

// lagAge returns the age of the record of a consumer's first unfinished job, or of the record that waits
// for a job if that is older. It reads the store, so the caller holds no lock.
func (d *Domain) lagAge(number uint32, x *lagging) (age time.Duration) {
	now := d.Clock.Wall()
	if x.item.Unread > 0 && x.offeredMs > 0 {
		age = max(age, now.Sub(time.UnixMilli(int64(x.offeredMs))))
	}
	sentMs, headers := d.queues.FirstUnfinished(number, x.queue)
	if sentMs != 0 {
		age = max(age, now.Sub(time.UnixMilli(sentMs)))
	}
	for _, h := range headers {
		if h.Key != timeHeader {
			continue
		}
		if created, err := time.Parse(time.RFC3339, h.Value); err == nil { // a client may have sent the job
			age = max(age, now.Sub(created))
		}
	}
	return age.Round(time.Millisecond)
}
