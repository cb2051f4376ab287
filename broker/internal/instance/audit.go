package instance

import (
	"fmt"
	"reflect"
	"strconv"
	"strings"

	"github.com/fitzwire/fitz/broker/audit"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/session"
	"github.com/fitzwire/fitz/generated/go/dispatch"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// audited returns handlers that record deletions and policy changes before they execute them
// . Recording the reply instead would let a client escape the audit by disconnecting first.
func audited(h dispatch.Handlers) dispatch.Handlers {
	h.KV, h.Queue = auditedKV{h.KV}, auditedQueue{h.Queue}
	h.Stream, h.Schedule = auditedStream{h.Stream}, auditedSchedule{h.Schedule}
	return h
}

func record(s peer.Session, event audit.Event, operation, route string, details ...string) {
	s.(*session.Session).Audit(event, append([]string{"operation", operation, "route", route}, details...)...)
}

type auditedKV struct{ dispatch.KVHandler }

func (h auditedKV) DeleteRange(s peer.Session, call peer.Call, req wire.KVDeleteRangeRequestView, beyondBound error) {
	record(s, audit.Deletion, "kv.delete_range", string(req.Route))
	h.KVHandler.DeleteRange(s, call, req, beyondBound)
}

type auditedStream struct{ dispatch.StreamHandler }

func (h auditedStream) Delete(s peer.Session, call peer.Call, r pattern.Route, req wire.StreamDeleteRequestView) {
	record(s, audit.Deletion, "stream.delete", r.Text())
	h.StreamHandler.Delete(s, call, r, req)
}

func (h auditedStream) SetRetention(s peer.Session, call peer.Call, r pattern.Route, req wire.StreamSetRetentionRequestView) {
	if given := givenSettings(req); given != "" { // otherwise it only reads the limits
		record(s, audit.PolicyChange, "stream.set_retention", r.Text(), "settings", given)
	}
	h.StreamHandler.SetRetention(s, call, r, req)
}

func (h auditedStream) UpdateConsumer(
	s peer.Session, call peer.Call, sel pattern.Selector, req wire.StreamUpdateConsumerRequestView,
) {
	record(s, audit.PolicyChange, "stream.update_consumer", string(req.Queue), "selector", sel.Text())
	h.StreamHandler.UpdateConsumer(s, call, sel, req)
}

func (h auditedStream) SeekConsumer(
	s peer.Session, call peer.Call, req wire.StreamSeekConsumerRequestView, beyondBound error,
) {
	record(s, audit.PolicyChange, "stream.seek_consumer", string(req.Queue), "settings", givenSettings(req))
	h.StreamHandler.SeekConsumer(s, call, req, beyondBound)
}

func (h auditedStream) DeleteConsumer(
	s peer.Session, call peer.Call, req wire.StreamDeleteConsumerRequestView, beyondBound error,
) {
	record(s, audit.Deletion, "stream.delete_consumer", string(req.Queue))
	h.StreamHandler.DeleteConsumer(s, call, req, beyondBound)
}

type auditedSchedule struct{ dispatch.ScheduleHandler }

func (h auditedSchedule) Cancel(s peer.Session, call peer.Call, r pattern.Route, req wire.ScheduleCancelRequestView) {
	record(s, audit.Deletion, "schedule.cancel", r.Text())
	h.ScheduleHandler.Cancel(s, call, r, req)
}

type auditedQueue struct{ dispatch.QueueHandler }

func (h auditedQueue) Remove(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueRemoveRequestView) {
	record(s, audit.Deletion, "queue.cancel", r.Text(), "id", strconv.FormatUint(req.MessageID, 10))
	h.QueueHandler.Remove(s, call, r, req)
}

func (h auditedQueue) Purge(s peer.Session, call peer.Call, r pattern.Route, req wire.QueuePurgeRequestView) {
	record(s, audit.Deletion, "queue.purge", r.Text())
	h.QueueHandler.Purge(s, call, r, req)
}

func (h auditedQueue) Configure(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueConfigureRequestView) {
	record(s, audit.PolicyChange, "queue.configure", r.Text(), "settings", givenSettings(req))
	h.QueueHandler.Configure(s, call, r, req)
}

// givenSettings lists the optional fields that a request has, such as "Paused=true Rate=5". It
// reflects on the generated type, so that a new setting is recorded too.
func givenSettings(req any) string {
	var given []string
	v := reflect.ValueOf(req)
	for i := range v.NumField() {
		if name, optional := strings.CutPrefix(v.Type().Field(i).Name, "Has"); optional && v.Field(i).Bool() {
			given = append(given, fmt.Sprint(name, "=", v.FieldByName(name)))
		}
	}
	return strings.Join(given, " ")
}
