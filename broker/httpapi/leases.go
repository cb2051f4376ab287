package httpapi

import (
	"github.com/fitzwire/fitz/broker/httpapi/endpoint"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// listLeases writes all pages of one snapshot as one JSON value, because a cursor ends with its session (L-64).
func listLeases(x *exchange) error {
	request, err := x.readJSON()
	if err != nil {
		return err
	}
	var list wire.LeaseListRequest
	if err := endpoint.Parse("lease.list", request, &list); err != nil {
		return err
	}
	part, separator := []byte(`{"leases":[`), ""
	for {
		var page wire.LeaseListReply
		if err := x.session.ask(x.request.Context(), wire.TypeLeaseList, &list, &page); err != nil {
			return err
		}
		for i := range page.Items {
			part = endpoint.AppendLease(append(part, separator...), &page.Items[i])
			separator = ","
		}
		if x.begun == "" {
			x.beginStream(typeJSON)
		}
		if !page.HasNext {
			return x.write(append(part, "]}\n"...))
		}
		if err := x.write(part); err != nil {
			return err
		}
		part, list.Cursor, list.HasCursor = part[:0], page.Next, true
	}
}
