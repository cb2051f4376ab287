package fitz

import (
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
)

// startWatch watches the stream consumer that feeds k, until k takes nothing more (S-97).
func (s *StreamClient) startWatch(k *QueueConsumer, selector string, o *StreamWatchConsumerOptions) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if !k.ended {
		k.requests.Go(func() { s.watch(k, selector, o) })
	}
}

// watch keeps one WatchConsumer in flight, and stops k when its stream consumer is gone for good.
func (s *StreamClient) watch(k *QueueConsumer, selector string, o *StreamWatchConsumerOptions) {
	c := s.engine
	for failures := 0; ; {
		receipt, err := s.WatchConsumer(k.serving, k.selector, selector, bounds.StreamConsumerWaitSecsMax*time.Second, o)
		if err == nil {
			o.Receipt, failures = receipt, 0
			continue
		}
		if k.serving.Err() != nil {
			return
		}
		k.mu.Lock()
		switch code := CodeOf(err); {
		case code == sdk.CodeStreamConsumerNotFound, code == sdk.CodeStreamConsumerConflict,
			code == sdk.CodeStreamInvalidSetting:
			k.fail(err)
		case meaningOf(err).fromBroker:
			k.alert(Event{Name: sdk.EventQueueRequestFailed, Route: k.selector, Err: err})
		}
		k.mu.Unlock()
		if c.pause(k.serving, c.delay(sdk.DefaultGapBackoff, failures)) != nil {
			return
		}
		failures++
	}
}
