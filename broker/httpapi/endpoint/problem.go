package endpoint

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/endpoints"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// The SDKs' codes for errors that have no number on the wire.
const (
	codeInvalid   = "config.invalid"
	codeOverload  = "request.overload"
	codeViolation = "protocol.violation"
)

// Problem is a failed request, as application/problem+json describes it (RFC 9457).
type Problem struct {
	Status         int
	Code           string // as in the SDKs, such as kv.version_conflict
	Message        string
	Member         string // the part of the request that is at fault, such as entries[2].delay; may be empty
	Retryable      bool
	OutcomeUnknown bool // the request may have been applied
}

// Error returns the code and the message.
func (p *Problem) Error() string { return p.Code + ": " + p.Message }

// JSON returns the body of the response, in one line.
func (p *Problem) JSON() []byte {
	outcome := wire.OutcomeRejected
	if p.OutcomeUnknown {
		outcome = wire.OutcomeUnknown
	}
	text, _ := json.Marshal(struct { // these types cannot fail
		Title     string       `json:"title"`
		Status    int          `json:"status"`
		Code      string       `json:"code"`
		Detail    string       `json:"detail"`
		Member    string       `json:"member,omitempty"`
		Retryable bool         `json:"retryable"`
		Outcome   wire.Outcome `json:"outcome"`
	}{http.StatusText(p.Status), p.Status, p.Code, p.Message, p.Member, p.Retryable, outcome})
	return text
}

// Invalid returns the problem of a bad member, or of the whole request if member is empty.
func Invalid(member, format string, args ...any) *Problem {
	return (&Problem{Status: http.StatusBadRequest, Code: codeInvalid, Message: fmt.Sprintf(format, args...)}).at(member)
}

// at blames a member.
func (p *Problem) at(member string) *Problem {
	p.Member, p.Message = member, cmp.Or(member, "the request")+": "+p.Message
	return p
}

// Refused returns the problem of an error reply, and nil for any other reply.
func Refused(reply []byte) *Problem {
	refusal, ok := wire.DecodeRefusal(reply)
	if !ok {
		return nil
	}
	return FromCode(refusal.Code, refusal.Message)
}

// FromCode returns the problem of an error code. An unknown code, as from a newer leader, gets status 502.
func FromCode(code wire.Code, message string) *Problem {
	info, _ := code.Info()
	for _, row := range endpoints.Statuses {
		if row.Code == uint32(code) {
			return &Problem{
				Status: row.Status, Code: info.Text, Message: message, OutcomeUnknown: info.Outcome == wire.OutcomeUnknown,
				// Over HTTP only the broker cancels a request whose client still listens, when it drains.
				Retryable: info.Retry != wire.RetryNever && info.Retry != wire.RetryReauth || code == wire.CodeRequestCancelled,
			}
		}
	}
	return &Problem{Status: http.StatusBadGateway, Code: code.String(), Message: message, OutcomeUnknown: true}
}

// hasCode reports whether an error is the problem of a code.
func hasCode(err error, code wire.Code) bool {
	p, ok := err.(*Problem)
	return ok && p.Code == FromCode(code, "").Code
}

// excerpt shortens a name from a request for a message.
func excerpt(name string) string { return codec.CutText(name, 64) }
