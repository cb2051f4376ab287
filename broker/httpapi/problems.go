package httpapi

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"

	"github.com/fitzwire/fitz/broker/httpapi/endpoint"
	"github.com/fitzwire/fitz/generated/go/sdk"
)

// rejection is the problem of a request that cannot succeed as it is.
func rejection(status int, format string, args ...any) *endpoint.Problem {
	return &endpoint.Problem{Status: status, Code: string(sdk.CodeConfigInvalid), Message: fmt.Sprintf(format, args...)}
}

// denial is the problem of a request whose sender is not admitted.
func denial(status int, message string) *endpoint.Problem {
	return &endpoint.Problem{Status: status, Code: string(sdk.CodeAuthRejected), Message: message}
}

// transient is the problem of a request that may succeed later.
func transient[Code ~string](status int, code Code, message string) *endpoint.Problem {
	return &endpoint.Problem{Status: status, Code: string(code), Message: message, Retryable: true}
}

// unavailable is the problem of a request that another node, or the restarted broker, can serve.
func unavailable(message string) *endpoint.Problem {
	return transient(http.StatusServiceUnavailable, sdk.CodeConnGoaway, message)
}

func draining() *endpoint.Problem {
	return unavailable("the broker is shutting down, or moving this client; send the request again")
}

// problemOf returns what a client is told about an error.
func problemOf(err error) *endpoint.Problem {
	if p, ok := errors.AsType[*endpoint.Problem](err); ok {
		return p
	}
	return &endpoint.Problem{
		Status: http.StatusInternalServerError, Code: string(sdk.CodeProtocolViolation), Message: err.Error(), OutcomeUnknown: true,
	}
}

// LongHeadProblem returns the body of the 431 for a request whose head is too long to reach a handler.
func LongHeadProblem() []byte {
	return line(rejection(http.StatusRequestHeaderFieldsTooLarge, "the URL and headers exceed http_header_bytes_max").JSON())
}

// line ends a JSON value with one line break, for terminals.
func line(value []byte) []byte { return append(bytes.TrimSpace(value), '\n') }
