package rpc

import (
	"slices"

	"github.com/fitzwire/fitz/broker/attachment"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const textCallEnded = "the call has failed or was cancelled"

// transfer is what a call has if it or one of its frames names a payload, or if its caller takes attachments (attachment.md
// section 5).
type transfer struct {
	files            store.Files // of the request
	request          links
	frames           []links // the latest, up to attachment_window_max
	takesAttachments bool    // its caller does

	ends    clock.Instant // whatever moves
	mayIdle bool          // otherwise it also ends after rpc_timeout_ms without a block or frame
}

// links tie the large body and the attachment of a call or frame to it. Either may be nil, which its methods allow.
type links [2]*attachment.Link

func (x links) each(do func(*attachment.Link)) {
	for _, l := range x {
		do(l)
	}
}

func abort(l *attachment.Link) { l.Abort(textCallEnded) }

// each visits all links of the call. The transfer may be nil.
func (t *transfer) each(do func(*attachment.Link)) {
	if t == nil {
		return
	}
	t.request.each(do)
	for _, x := range t.frames {
		x.each(do)
	}
}

// payload returns what a worker must take to be given the call.
func (c *call) payload() domain.Payload {
	if c.transfer == nil {
		return domain.Inline
	}
	return domain.PayloadOf(c.transfer.files)
}

// crowdsPipes reports whether a call that waited would hold room that workers need for the pipes of their answers (T-35).
func (c *call) crowdsPipes() bool {
	return c.transfer != nil && slices.ContainsFunc(c.transfer.request[:], (*attachment.Link).Crowded)
}

// attach validates the list files of a call or frame, and links its payloads. After a problem nothing is linked.
func (f *family) attach(list wire.RPCFileList, body, room int) (files store.Files, x links, problem string) {
	files, _, problem = domain.ParseItemFiles(list.Owned(), body, room)
	for i, file := range []store.File{files.Body, files.Attachment} {
		if problem == "" && file.Present() {
			x[i], _, problem = f.domain.Payloads.Attach(f.number, file, i == 0)
		}
	}
	if problem != "" {
		x.each(abort)
		return store.Files{}, links{}, "invalid payload: " + problem
	}
	return files, x, ""
}

// beginTransfer links the payloads of a new call and sets its deadlines. It returns why the call is refused, or the empty string.
func (f *family) beginTransfer(c *call, req *wire.RPCCallRequestView) (problem string) {
	t := &transfer{takesAttachments: req.Attachments}
	if t.files, t.request, problem = f.attach(req.Files, len(req.Body), bounds.RPCRequestBodyMax-len(req.Route)); problem != "" {
		return problem
	}
	limits, budget := &f.domain.limits, int64(req.Ext.Budget)
	if limits.RPCDeadlineMs != limits.RPCTimeoutMs { // otherwise the operator has limited only pauses (P-21)
		t.mayIdle = budget < bounds.RPCBudgetMsMax
		budget = min(budget, limits.RPCDeadlineMs)
	}
	t.ends = c.came.Add(domain.Ms(budget))
	c.transfer, c.deadline = t, t.ends
	f.progressed(c, f.now)
	return ""
}

// progressed moves the deadline of a call with a transfer, in which a block or frame has moved at some time.
func (f *family) progressed(c *call, at clock.Instant) {
	if t := c.transfer; !t.mayIdle {
		c.deadline = min(t.ends, at.Add(domain.Ms(f.domain.limits.RPCTimeoutMs)))
	}
}

// postponed reports whether blocks have moved the deadline of a call that was due, and files it anew. They are looked at only
// then, so that a block never takes the family lock.
func (f *family) postponed(c *call) bool {
	if c.transfer == nil {
		return false
	}
	latest := c.came
	c.transfer.each(func(l *attachment.Link) { latest = max(latest, l.Progress()) })
	f.progressed(c, latest)
	if c.deadline <= f.now {
		return false
	}
	f.deadlines.Remove(c)
	f.deadlines.Add(c)
	return true
}

// nameFiles adds the payloads of a call to its INVOKE, which then always has a budget.
func (f *family) nameFiles(c *call, m *wire.RPCInvoke) {
	m.Files = domain.ListFiles(m.Files, 0, c.transfer.files)
	m.HasFiles, m.Ext.Budget = len(m.Files) > 0, uint32(c.transfer.ends.Sub(f.now).Milliseconds())
}

// linkFrame links the payloads of a worker's frame to its call. It returns why the caller cannot have them, or the empty string.
func (f *family) linkFrame(c *call, m *wire.RPCResponseView, frame *wire.RPCResponse) (problem string) {
	files, x, problem := f.attach(m.Files, len(m.Body), bounds.RPCResponseBodyMax)
	if problem != "" {
		return "the worker's frame has an " + problem
	}
	if c.transfer == nil {
		c.transfer = &transfer{ends: clock.Never, mayIdle: c.budgeted}
		if c.budgeted {
			c.transfer.ends = c.deadline
		}
	}
	t := c.transfer
	if len(t.frames) == bounds.AttachmentWindowMax {
		t.frames[0].each((*attachment.Link).Release)
		t.frames = slices.Delete(t.frames, 0, 1)
	}
	t.frames = append(t.frames, x)
	switch takes := domain.Takes(c.caller.session, t.takesAttachments); {
	case takes == domain.Inline && files.Body.Present():
		return "the response: " + domain.TextUnfetchable
	case takes < domain.PayloadOf(files):
		return "the response has an attachment, and the caller has not asked for one"
	}
	x.each((*attachment.Link).Start)
	frame.Files, frame.HasFiles = domain.ListFiles(frame.Files, 0, files), true
	return ""
}

// dropFrame aborts the pipes of a frame that no caller gets, so that its worker does not wait for a reader.
func (f *family) dropFrame(m *wire.RPCResponseView) {
	if m.Files.Len() > 0 {
		_, x, _ := f.attach(m.Files, len(m.Body), bounds.RPCResponseBodyMax)
		x.each(abort)
	}
}

// finishTransfer lets the payloads of a call outlast it, unless its last frame is a failure (P-11).
func (c *call) finishTransfer(last []byte) {
	if c.transfer == nil {
		return
	}
	if failure, is := wire.DecodeRefusal(last); !is || failure.Code < wire.CodeRPCTimeout || failure.Code > wire.CodeRPCSubscriptionLimit {
		c.transfer.each((*attachment.Link).Release)
	}
}
