package httpapi

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/fitzwire/fitz/broker/httpapi/endpoint"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/cursor"
)

// streamPage is the reply of stream.read.
type streamPage struct {
	Cursor  string            `json:"cursor"`
	Next    uint64            `json:"next,string"`
	End     uint64            `json:"end,string"`
	Removed uint64            `json:"removed,string"`
	Records []json.RawMessage `json:"records"`
}

// eventID is a cursor with a mark in place of its selector, which a header cannot always hold.
func eventID(at cursor.Cursor, selector string) string {
	return selectorMark(selector) + strings.TrimSuffix(at.Text(""), "@")
}

// selectorMark begins an event's id, because the position would skip records of another selector.
func selectorMark(selector string) string {
	return fmt.Sprintf("%08x-", crc32.ChecksumIEEE([]byte(selector)))
}

// followStream sends the records that match a selector. It reads a page only when the last one is written.
func followStream(x *exchange) error {
	members, err := firstRead(x)
	if err != nil {
		return err
	}
	// A follower without a position skips what was removed below its horizon, which is the first end that it sees.
	selector, horizon := x.query["selector"], uint64(0)
	skips := members["skip_removed"] == true
	at, _ := members["cursor"].(string)
	from, _ := members["from"].(string)
	needsHorizon := !skips && strings.Trim(at+from, "0") == ""
	for wait := time.Duration(0); ; wait = bounds.StreamFetchWaitMsMax * time.Millisecond {
		var page streamPage
		if _, err := x.poll("stream.read", members, wait, &page); err != nil {
			return showToScript(x, err)
		}
		events, err := page.events(selector)
		if err != nil {
			return err
		}
		if err := x.sendEvents(events); err != nil {
			return err
		}
		continueAt(members, page.Cursor)
		if len(page.Records) > 0 && !strings.Contains(selector, "*") { // one stream loses only its oldest records
			horizon = 0
		} else if needsHorizon {
			horizon = page.End
		}
		needsHorizon = false
		members["skip_removed"] = skips || page.Next < horizon
		delete(members, "until")
		if page.Next < horizon {
			members["until"] = strconv.FormatUint(horizon, 10)
		}
	}
}

// showToScript returns the error of a read. If a script has resumed at a place that is lost, it first begins the event
// stream, because an EventSource shows an event to its script but hides a status.
func showToScript(x *exchange, err error) error {
	problem, _ := errors.AsType[*endpoint.Problem](err)
	isLost := problem != nil && (problem.Status == http.StatusConflict || problem.Status == http.StatusGone)
	if isLost && x.query["last_event_id"] != "" {
		return cmp.Or(x.sendEvents(nil), err)
	}
	return err
}

// continueAt makes the members of a stream.read name a cursor.
func continueAt(members map[string]any, at string) {
	delete(members, "from")
	members["cursor"] = at
}

// firstRead returns the members of the stream.read with which a request begins or resumes.
func firstRead(x *exchange) (map[string]any, error) {
	members := x.queryMembers("selector", "from", "cursor")
	skip, err := x.flagParameter("skip_removed")
	if err != nil {
		return nil, err
	}
	members["skip_removed"] = skip
	inline, err := x.flagParameter("inline")
	if err != nil {
		return nil, err
	}
	if inline {
		members["inline"], members["page_size"] = true, 1 // so that each record has the whole of http_body_bytes_max
	}
	source, id := "Last-Event-ID", x.request.Header.Get("Last-Event-ID")
	if id == "" {
		source, id = "last_event_id", x.query["last_event_id"]
	}
	if id == "" {
		return members, nil
	}
	selector := x.query["selector"]
	numbers, marked := strings.CutPrefix(id, selectorMark(selector))
	at := numbers + "@" + selector
	if _, err := cursor.Parse(at, selector); !marked || err != nil {
		return nil, endpoint.Invalid(source, "must be the id of an event of the same selector")
	}
	continueAt(members, at)
	return members, nil
}

func (p *streamPage) events(selector string) (events []byte, _ error) {
	place, err := cursor.Parse(p.Cursor, selector)
	if err != nil {
		return nil, err
	}
	if p.Removed > 0 {
		id := ""
		if len(p.Records) == 0 { // no record's id would move a resuming client past the gap
			id = eventID(place, selector)
		}
		events = appendEvent(events, "removed", id, countJSON(p.Removed))
	}
	// The segments before the first wildcard decide which offset orders the read (stream.md section 2).
	_, path, _ := strings.Cut(selector, "://")
	literal, _, _ := strings.Cut(path+"/", "*")
	scope := min(strings.Count(literal, "/"), 3)
	for _, data := range p.Records {
		var at struct {
			Global   uint64 `json:"global_offset,string"`
			Realm    uint64 `json:"realm_offset,string"`
			Area     uint64 `json:"area_offset,string"`
			Resource uint64 `json:"resource_offset,string"`
		}
		if err := json.Unmarshal(data, &at); err != nil {
			return nil, err
		}
		place.Position = [...]uint64{at.Global, at.Realm, at.Area, at.Resource}[scope] + 1
		events = appendEvent(events, "record", eventID(place, selector), data)
	}
	return events, nil
}
