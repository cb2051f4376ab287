package model

import "net/http"

// HTTP is how a domain appears in the HTTP API. A sessionless operation that no endpoint names gets one with its SDK
// name and all its fields.
type HTTP struct {
	Rename      []KeyValue // fields that have another name in every endpoint
	Cut         []string   // bounds to which a request's strings are cut
	CutMiddle   []string   // likewise, but a string keeps its start and its end
	ClosedEnums []string   // enumerations whose values the schemas of replies list
	Endpoints   []*Endpoint
	Withheld    []*Withheld
}

// Endpoint is a path of the HTTP API that differs from its operation.
type Endpoint struct {
	Named
	Operation      string // "" only if Streams is set
	Custom         bool   // hand-written code sends its requests
	Streams        string // events, json, upload or download; "" for one JSON request with one JSON reply
	IdempotencyKey string // the member that the header Idempotency-Key sets
	Request, Reply Mapping
}

// Mapping is how a JSON object differs from a request or reply. It names a nested field or variant as
// PARENT.NAME. The schema of the domain files describes each key.
type Mapping struct {
	Hide, Inline, Optional, Require []string
	Rename, Negate, Defaults, Fixed []KeyValue
	Describe                        []KeyValue
	Receipt                         bool
	Add                             []*AddedMember
}

// AddedMember is a member without a field on the wire, which hand-written code reads or fills.
type AddedMember struct {
	Named
	Type, Bound string
	Required    bool
}

// Withheld is calls that the HTTP API does not offer, with what to use in their place.
type Withheld struct {
	Calls  []string
	Advice string
}

// Status returns the HTTP status of the error: its own, or the one that its class, outcome and retry imply.
func (e *ErrorCode) Status() int {
	switch {
	case e.HTTPStatus != 0:
		return e.HTTPStatus
	case e.Class == "AuthError":
		return http.StatusUnauthorized
	case e.Class == "Unauthorized":
		return http.StatusForbidden
	case e.Outcome == "unknown":
		return http.StatusInternalServerError
	case e.Retry != "never":
		return http.StatusServiceUnavailable
	}
	return http.StatusBadRequest
}
