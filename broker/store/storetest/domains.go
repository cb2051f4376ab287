package storetest

import (
	"fmt"

	"github.com/fitzwire/fitz/broker/attachment"
	"github.com/fitzwire/fitz/broker/consumer"
	"github.com/fitzwire/fitz/broker/kv"
	"github.com/fitzwire/fitz/broker/queue"
	"github.com/fitzwire/fitz/broker/schedule"
	"github.com/fitzwire/fitz/broker/stream"
)

// The domains are handed out by functions. A field or method of World would make every test compile the generic
// containers of all of them again (go.dev/issue/56718).

// KV returns the KV domain of the present lifetime.
func KV(w *World) *kv.Domain { return find[*kv.Domain](w) }

// Queue returns the queue domain of the present lifetime.
func Queue(w *World) *queue.Domain { return find[*queue.Domain](w) }

// Stream returns the stream domain of the present lifetime.
func Stream(w *World) *stream.Domain { return find[*stream.Domain](w) }

// Schedule returns the schedule domain of the present lifetime.
func Schedule(w *World) *schedule.Domain { return find[*schedule.Domain](w) }

// Consumer returns the stream consumers of the present lifetime.
func Consumer(w *World) *consumer.Domain { return find[*consumer.Domain](w) }

// Attachment returns the attachment domain of the present lifetime.
func Attachment(w *World) *attachment.Domain { return w.attachments.(*attachment.Domain) }

func find[D any](w *World) (none D) {
	for _, loader := range w.domains {
		if d, ok := loader.(D); ok {
			return d
		}
	}
	panic(fmt.Sprintf("the world has no %T", none))
}
