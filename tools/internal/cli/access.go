package cli

import (
	"errors"
	"fmt"
	"log/slog"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/tools/internal/cli/sdklog"
)

// renewalAdvice tells how a command can outlive a JWT.
const renewalAdvice = "keep a valid JWT in the file of --token-file"

// JWTExpired reports whether the broker's rejection of an expired JWT is among the causes of err.
func JWTExpired(err error) bool {
	return errors.Is(err, fitz.ErrAuthRejected) && errors.Is(err, fitz.ErrTokenExpired)
}

// IsLockout reports whether an error closes the client for good, which ends the command: the JWT in FITZ_TOKEN has expired.
func (a *App) IsLockout(err error) bool { return a.security.TokenFile == "" && JWTExpired(err) }

// SDKLog returns the handler of the SDK's warnings, without the one that repeats the command's error.
func (a *App) SDKLog() slog.Handler {
	return sdklog.Filter{Handler: slog.Default().Handler(), Reported: a.IsLockout}
}

// explainExpiry replaces an error that only wraps an expired JWT, such as a lost subscription, with that rejection.
func explainExpiry(err error) error {
	if own := (*Failure)(nil); !JWTExpired(err) || errors.As(err, &own) {
		return err
	}
	if fitz.CodeOf(err) != fitz.CodeAuthRejected {
		err = &fitz.Error{Code: fitz.CodeAuthRejected, Outcome: fitz.OutcomeOf(err), Text: "token expired", Err: err}
	}
	return fmt.Errorf("%w (%s)", err, renewalAdvice)
}

// RenewalWarning is the text for the event fitz.token.refresh_failed.
func RenewalWarning(e fitz.Event) string {
	return fmt.Sprintf("the JWT was not renewed, so the broker will end the session: %v (%s)", e.Err, renewalAdvice)
}

// LogSessionTrouble logs the events that can cost a lease or a held key.
func LogSessionTrouble(e fitz.Event) {
	switch e.Name {
	case fitz.EventTokenRefreshFailed:
		slog.Warn(RenewalWarning(e))
	case fitz.EventAuthRejected, fitz.EventConnectionOutage:
		slog.Warn("no session with the broker", "error", e.Err)
	}
}
