package admin

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// idsParameter is the one parameter that a body may have, because its list can exceed any URL. The
// others decide who may make the request, which is checked before the body is read.
const idsParameter = "ids"

// loggedIDsMax is how many ids of a change its line in the log lists.
const loggedIDsMax = 1000

// contentPaths are the changes whose body is content, and has no parameters.
var contentPaths = []string{settings.AdminPathFamilyImport, settings.AdminPathQueueSignal, settings.AdminPathQueueSend}

// moveIDsToQuery reads the body of a change, so that what follows finds all parameters in the URL. It
// rejects any other member that the URL does not repeat, because that may be meant to limit the
// change.
func moveIDsToQuery(w http.ResponseWriter, r *http.Request) error {
	text, err := io.ReadAll(http.MaxBytesReader(w, r.Body, bounds.AdminBodyBytesMax))
	if _, tooLong := errors.AsType[*http.MaxBytesError](err); tooLong {
		err = fmt.Errorf("the body exceeds admin_body_bytes_max (%d bytes); send the ids in several requests", bounds.AdminBodyBytesMax)
	}
	if err != nil {
		return invalid("body", err)
	}
	members, err := parseBody(bytes.TrimSpace(text))
	if err != nil {
		return invalid("body", fmt.Errorf(`the body must be a form such as ids=7,9 or JSON such as {"ids": ["7", "9"]}: %w`, err))
	}
	query := r.URL.Query()
	for name, values := range members {
		switch {
		case slices.Equal(values, query[name]):
		case name != idsParameter:
			return invalid("body", fmt.Errorf("the body has %.40q, and may have only ids; other parameters belong in the URL", name))
		default:
			r.URL.RawQuery += "&" + url.Values{name: values}.Encode()
		}
	}
	return nil
}

// parseBody reads a form or a JSON object, whose arrays become comma-separated lists. It goes by the
// content, because curl calls every body a form. A repeated member keeps all its values.
func parseBody(text []byte) (url.Values, error) {
	if !bytes.HasPrefix(text, []byte("{")) && string(text) != "null" {
		return url.ParseQuery(string(text))
	}
	if err := json.Unmarshal(text, &struct{}{}); err != nil {
		return nil, err
	}
	members, decoder := url.Values{}, json.NewDecoder(bytes.NewReader(text))
	_, _ = decoder.Token() // the text is valid
	for decoder.More() {
		name, _ := decoder.Token()
		var value json.RawMessage
		if err := decoder.Decode(&value); err != nil {
			return nil, err
		}
		var items []json.RawMessage
		if json.Unmarshal(value, &items) != nil {
			items = []json.RawMessage{value}
		}
		words := make([]string, len(items))
		for i, item := range items {
			if json.Unmarshal(item, &words[i]) != nil {
				words[i] = string(item) // a number keeps all its digits
			}
		}
		members.Add(fmt.Sprint(name), strings.Join(words, ","))
	}
	return members, nil
}

// countIDs returns the length of a list of ids for the audit, which may cut the list. It is empty for
// a single id, and for all.
func countIDs(query url.Values) string {
	if commas := strings.Count(query.Get(idsParameter), ","); commas > 0 {
		return strconv.Itoa(commas + 1)
	}
	return ""
}

// logged returns the query for the log, with a count in place of the end of a long list of ids.
func (q *parameters) logged() string {
	ids := strings.Split(q.Get(idsParameter), ",")
	if len(ids) <= loggedIDsMax {
		return q.Encode()
	}
	shown := maps.Clone(q.Values)
	shown.Set(idsParameter, fmt.Sprintf("%s and %d more", strings.Join(ids[:loggedIDsMax], ","), len(ids)-loggedIDsMax))
	return shown.Encode()
}
