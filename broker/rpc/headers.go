package rpc

import (
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Headers follow the budget in CALL and INVOKE, so both have a budget if they have headers. Exactly
// rpc_budget_ms_max then stands for none. An INVOKE has no field that its CALL lacks, so it always
// fits one record (P-28).

// requestBytes returns the bytes that a call holds while it waits.
func requestBytes(req *wire.RPCCallRequestView) int {
	n := len(req.Route) + len(req.Body)
	if req.HasHeaders {
		for h := range req.Headers.All() {
			n += len(h.Key) + len(h.Value)
		}
	}
	return n
}

// takeHeaders copies the headers of a new call, and returns an error if they are invalid. A call
// with payloads keeps its budget, which T-34 interprets.
func (c *call) takeHeaders(req *wire.RPCCallRequestView) error {
	c.headers = req.Headers.Owned()
	if req.Ext.Budget == bounds.RPCBudgetMsMax && !req.Attachments && req.Files.Len() == 0 {
		c.budgeted = false
	}
	return domain.CheckHeaderNames(c.headers)
}

// addHeaders adds the headers of a call to its INVOKE.
func (f *family) addHeaders(c *call, m *wire.RPCInvoke) {
	m.Headers, m.HasHeaders, m.Ext.Budget = c.headers, true, bounds.RPCBudgetMsMax
	if c.budgeted {
		m.Ext.Budget = uint32(c.deadline.Sub(f.now).Milliseconds())
	}
}
