package fitz

import (
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
)

// watch keeps one WatchConsumer in flight, and stops k when its stream consumer is gone for good (S-97).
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

// checkConsumer reports that no stream consumer feeds k, again and again until one does (PL-09).
func (s *StreamClient) checkConsumer(k *QueueConsumer) {
	for {
		_, err := s.ConsumerInfo(k.serving, k.selector, nil)
		if CodeOf(err) == sdk.CodeStreamConsumerNotFound {
			k.mu.Lock()
			k.alert(Event{Name: sdk.EventStreamConsumerMissing, Route: k.selector})
			k.mu.Unlock()
		} else if !worthResending(err) {
			return
		}
		if s.engine.pause(k.serving, sdk.DefaultStreamConsumerCheckInterval) != nil {
			return
		}
	}
}
