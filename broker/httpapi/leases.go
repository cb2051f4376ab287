package httpapi

import (
	"cmp"
	"encoding/json"
	"net/http"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/broker/httpapi/endpoint"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// leaseListing is the request of lease.list.
type leaseListing struct {
	wire.LeaseListRequest
	PageSize uint32
	After    string
}

// listLeases reads a whole snapshot in each request, because a cursor ends with its session (L-64).
func listLeases(x *exchange) error {
	request, err := x.readJSON()
	if err != nil {
		return err
	}
	var list leaseListing
	if err := endpoint.Parse("lease.list", request, &list); err != nil {
		return err
	}
	if list.PageSize == 0 && list.After == "" {
		return writeAllLeases(x, list.LeaseListRequest)
	}
	return writeLeasePage(x, list)
}

// readSnapshot passes each wire page of a listing to visit.
func readSnapshot(x *exchange, list wire.LeaseListRequest, visit func(*wire.LeaseListReply) error) error {
	for {
		var page wire.LeaseListReply
		if err := x.session.ask(x.request.Context(), wire.TypeLeaseList, &list, &page); err != nil {
			return err
		}
		if err := visit(&page); err != nil || !page.HasNext {
			return err
		}
		list.Cursor, list.HasCursor = page.Next, true
	}
}

// writeAllLeases writes a snapshot as one JSON value, without holding it.
func writeAllLeases(x *exchange, list wire.LeaseListRequest) error {
	part, separator := []byte(`{"leases":[`), ""
	return readSnapshot(x, list, func(page *wire.LeaseListReply) error {
		for i := range page.Items {
			part = endpoint.AppendLease(append(part, separator...), &page.Items[i])
			separator = ","
		}
		if x.begun == "" {
			x.beginStream(typeJSON)
		}
		if !page.HasNext {
			part = append(part, "]}\n"...)
		}
		err := x.write(part)
		part = part[:0]
		return err
	})
}

// writeLeasePage answers with the lowest routes above list.After. A snapshot has no order to seek in (L-51), so it
// keeps the lowest of what it has read.
func writeLeasePage(x *exchange, list leaseListing) error {
	size := int(cmp.Or(list.PageSize, bounds.LeaseListPageDefault))
	list.Limit = bounds.LeaseListPageMax
	var lowest []wire.LeaseItem // up to one more than the page, which shows that another follows
	err := readSnapshot(x, list.LeaseListRequest, func(page *wire.LeaseListReply) error {
		for _, lease := range page.Items {
			at, _ := slices.BinarySearchFunc(lowest, lease.Route, func(l wire.LeaseItem, route string) int {
				return strings.Compare(l.Route, route)
			})
			if lease.Route > list.After && at <= size {
				lowest = slices.Insert(lowest[:min(len(lowest), size)], at, lease)
			}
		}
		return x.request.Context().Err()
	})
	if err != nil {
		return err
	}
	body := []byte(`{"leases":[`)
	for i := range lowest[:min(len(lowest), size)] {
		if i > 0 {
			body = append(body, ',')
		}
		body = endpoint.AppendLease(body, &lowest[i])
	}
	body = append(body, ']')
	if len(lowest) > size {
		next, _ := json.Marshal(lowest[size-1].Route) // a string cannot fail
		body = append(append(body, `,"next":`...), next...)
	}
	if err := x.reserve(int64(len(body))); err != nil {
		return err
	}
	return x.answer(http.StatusOK, typeJSON, append(body, "}\n"...))
}
