package session

import (
	"cmp"
	"strings"
	"time"
	"unicode"

	"github.com/fitzwire/fitz/broker/audit"
	"github.com/fitzwire/fitz/broker/auth"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// HelloMode defines when a listener sends SERVER_HELLO (compat.md section 2).
type HelloMode uint8

// Modes of a hello.
const (
	HelloImmediate HelloMode = iota // when the CONNECT is accepted
	HelloDelayed                    // some time later, or before the first other frame
	HelloOff                        // never
)

// Hello is the setting `hello` of a listener. Delay counts for HelloDelayed only.
type Hello struct {
	Mode  HelloMode
	Delay time.Duration
}

// Door is what a listener decides for the sessions that come through it.
type Door struct {
	Hello Hello
	// Authority verifies the token of CONNECT, which must be the first record (W-31). With neither it nor Principals the
	// listener is anonymous, and tokens are not examined.
	Authority *auth.Authority
	// Principals, when set, decides in place of Authority.
	Principals *auth.Principals
	// ReadOnly leaves sessions only the permissions that change nothing.
	ReadOnly bool
	// Name is that of the listener, for logs.
	Name string
	// Admin is zero except for a session of the live page.
	Admin AdminToken

	short bool // see Short
	// urlToken is set if the JWT of a short session was part of a URL.
	urlToken *urlToken
}

// AdminToken is how the admin token of the live page limits its session.
type AdminToken struct {
	Name       string
	Family     uint32 // the only one that the session may have; 0 for any
	LeasesOnly bool
	// Valid reports whether the token still has its name, role and family.
	Valid func() bool
}

// whyNotAllowed returns why the session's claims keep it out although its credential is valid, or
// "".
func (s *Session) whyNotAllowed() auth.Reason {
	c := s.currentClaims()
	if s.hub.revoked(c) {
		return auth.ReasonRevoked
	}
	family := s.hub.anonymous.Family()
	if c != nil {
		family = c.family
	}
	if only := s.door.Admin.Family; only != 0 && only != family {
		return auth.ReasonFamily
	}
	return ""
}

// grant gives the session an access, as far as its door allows.
func (s *Session) grant(access *auth.Access) {
	if s.door.ReadOnly {
		access = access.ReadOnly()
	}
	if s.door.Admin.LeasesOnly {
		access = access.LeasesOnly()
	}
	s.access.Store(access)
}

// control executes the control records that a client may send (W-05). CORRELATE is not among them: it belongs to the record
// behind it. handled is false for every other type; open is false when the session ends.
func (s *Session) control(typ wire.MessageType, value, rest []byte, first bool) (handled, open bool) {
	switch typ {
	case wire.TypeConnect:
		return true, s.connect(value, rest, first)
	case wire.TypeSessionMetadata:
		return true, s.metadata(value)
	case wire.TypeClientHello:
		return true, s.clientHello(value)
	case wire.TypePing, wire.TypePong, wire.TypeCancel, wire.TypeNewToken:
		if !s.Negotiated() { // W-62
			return true, s.refuse(wire.CloseBadControlRecord)
		}
	}
	switch typ {
	case wire.TypePing:
		return true, s.ping(value)
	case wire.TypePong:
		return true, s.pong(value)
	case wire.TypeCancel:
		return true, s.cancel(value)
	case wire.TypeNewToken:
		return true, s.refreshToken(value)
	default:
		return false, true
	}
}

// Announced is part of peer.Session.
func (s *Session) Announced(c wire.Capabilities) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.announced&c != 0
}

// connect is CONNECT (W-32 to W-34). On an anonymous listener a token is only checked for its
// length and for being a ticket. CLIENT_HELLO directly behind it changes only how it is
// answered; it is executed in its turn, when the hello has announced what it needs.
func (s *Session) connect(value, rest []byte, first bool) bool {
	if !first {
		return s.refuse(wire.CloseUnexpectedConnect)
	}
	var message wire.ConnectView
	mistake := message.DecodeValueWithin(value, &s.hub.limits)
	if codec.Malformed(mistake) {
		return s.refuse(wire.CloseBadControlRecord)
	}
	next, _, err := codec.NextRecord(rest)
	negotiates := err == nil && wire.MessageType(next.Type) == wire.TypeClientHello
	if mistake != nil {
		return s.refuseToken(auth.ReasonTokenTooLong, negotiates)
	}
	accepted := true
	if isTicket(message.Token) {
		accepted = s.redeem(message.Token, negotiates)
	} else if s.door.authenticates() {
		accepted = s.authenticate(message.Token, negotiates)
	}
	if !accepted {
		return false
	}
	mode := s.door.Hello.Mode
	if negotiates {
		mode = HelloImmediate
	}
	s.greet(mode)
	return true
}

// authenticate makes the session that of its token. False: the session ends (W-34).
func (s *Session) authenticate(token []byte, negotiates bool) bool {
	gate := s.door.gate()
	version := s.hub.versionOf(gate) // before the check, so that a reload during it is not missed
	admission, why := s.checkCredential(gate, token)
	if s.unproved() != "" {
		admission, why = auth.Admission{}, auth.ReasonNoIdentity
	}
	s.recognize(admission.Identity)
	s.claims.Store(claimsOf(admission))
	if why == "" {
		why = s.whyNotAllowed()
	}
	if auth.Count(s.hub.auth, why) != nil {
		return s.refuseToken(why, negotiates)
	}
	s.hub.tokenIDs.count(admission)
	s.grant(admission.Access)
	s.keepCredential(admission, token, version)
	if s.signsInAnew(admission, token) {
		s.auditSignIn("connect")
	}
	s.conn.SetMaxMessage(int(s.hub.limits.FrameRecvMax))
	return s.join()
}

// refuseToken ends the session, without a frame or, for a client that negotiates in its first message, with GOAWAY (W-34). The log has the
// reason in any case.
func (s *Session) refuseToken(why auth.Reason, negotiates bool) bool {
	s.Audit(audit.Rejection, "listener", s.door.Name, "reason", string(why))
	end := because(wire.CloseConnectFailed)
	unproved := s.unproved()
	end.detail = cmp.Or(unproved, string(why))
	text := end.detail
	if negotiates {
		var code wire.Code
		code, text = disclosed(why)
		if why == auth.ReasonNoPrincipal {
			text = s.unmatched()
		}
		text = cmp.Or(unproved, text)
		s.sendControl(wire.TypeGoaway, &wire.Goaway{Code: code, Reason: text})
	}
	end.reason.Text += text
	s.end(end)
	return false
}

// disclosed returns what a client learns of a reason. Expiry, nbf and family are looked at behind the signature; what would help to
// forge a token has no code of its own.
func disclosed(why auth.Reason) (wire.Code, string) {
	switch why {
	case auth.ReasonExpired:
		return wire.CodeTokenExpired, string(why)
	case auth.ReasonNotYetValid:
		return wire.CodeTokenNotYetValid, string(why)
	case auth.ReasonKey:
		return wire.CodeTokenKeyUnknown, string(why)
	case auth.ReasonFamily:
		return wire.CodeTokenFamilyUnknown, string(why)
	case auth.ReasonNoIdentity, auth.ReasonRevoked, auth.ReasonUnfitForURL:
		return wire.CodeTokenNotAccepted, string(why)
	default:
		return wire.CodeTokenNotAccepted, wire.TextTokenNotAccepted
	}
}

// greet sends the hello, at once or later (W-33).
func (s *Session) greet(mode HelloMode) {
	switch mode {
	case HelloImmediate:
		s.mu.Lock()
		s.helloDue = true
		s.helloLocked()
		s.mu.Unlock()
	case HelloDelayed:
		s.mu.Lock()
		s.helloDue = true
		s.watch.hello = s.hub.clock.Now().Add(s.door.Hello.Delay)
		s.wakeAtLocked(s.watch.hello)
		s.mu.Unlock()
	}
}

// helloLocked enqueues the SERVER_HELLO that is due, before every other frame (W-33).
func (s *Session) helloLocked() {
	if !s.helloDue || s.ending {
		return
	}
	s.helloDue = false
	hello := wire.ServerHello{
		Version: wire.HelloVersion,
		Lifecycle: wire.LifecycleHello{
			BrokerLifetimeID:   s.hub.lifetime,
			SessionIncarnation: s.incarnation,
			MaxFrameBytes:      uint32(s.hub.limits.FrameRecvMax),
			HeartbeatMs:        uint32(s.hub.limits.HeartbeatMs),
			SpecFingerprint:    wire.SpecFingerprint,
		},
	}
	hello.SetCapabilities(wire.AnnouncedCapabilities)
	value, err := hello.AppendValue(nil)
	if err != nil {
		s.hub.log.Error("SERVER_HELLO cannot be encoded", "error", err)
		return
	}
	if s.enqueueLocked(answers, 0, wire.TypeServerHello, value) == peer.Enqueued {
		s.announced = wire.AnnouncedCapabilities
	}
}

// metadata is SESSION_METADATA: a name for people. A bad one is dropped and counted (W-07).
func (s *Session) metadata(value []byte) bool {
	if !s.Announced(wire.CapSessionMetadata) {
		return s.refuse(wire.CloseUnsupportedMessageType)
	}
	var message wire.SessionMetadataView
	if message.DecodeValue(value) != nil || !displayable(string(message.ServiceName)) {
		s.hub.droppedRecord()
		return true
	}
	s.remember(&s.profile.service, strings.TrimSpace(string(message.ServiceName)))
	return true
}

// displayable is the rule for service names (wire.md section 5).
func displayable(name string) bool {
	trimmed := strings.TrimSpace(name)
	return trimmed != "" && len(trimmed) <= bounds.ServiceNameMax && !strings.ContainsFunc(trimmed, unicode.IsControl)
}

// clientHello is CLIENT_HELLO (W-60 to W-62).
func (s *Session) clientHello(value []byte) bool {
	message, err := decodeClientHello(value)
	if err != nil {
		return s.refuse(wire.CloseBadControlRecord)
	}
	s.mu.Lock()
	allowed := s.announced&wire.CapLifecycle != 0 && !s.greeted
	s.greeted = true
	announced := s.announced
	s.mu.Unlock()
	if !allowed {
		return s.refuse(wire.CloseBadControlRecord)
	}
	s.remember(&s.profile.sdk, string(message.SDKName))
	s.remember(&s.profile.sdkVersion, string(message.SDKVersion))
	if message.Capabilities&announced&wire.CapLifecycle == 0 {
		return true
	}
	s.wanted.Store(uint64(message.AllCapabilities() & announced))
	s.adoptClientKey(message.ClientKey)
	s.negotiated.Store(true)
	s.watchAgain()
	s.hub.warnIfDraining(s)
	return true
}

// decodeClientHello ignores later bytes that are too few for the next field, as it does any others (W-61).
func decodeClientHello(value []byte) (message wire.ClientHelloView, err error) {
	const longestField = 8
	for ignored := range min(longestField, len(value)+1) {
		if err = message.DecodeValue(value[:len(value)-ignored]); err == nil {
			break
		}
	}
	return message, err
}

// ping is PING, which is answered at once and in order (W-65).
func (s *Session) ping(value []byte) bool {
	var message wire.PingView
	if message.DecodeValue(value) != nil {
		return s.refuse(wire.CloseBadControlRecord)
	}
	return s.sendControl(wire.TypePong, &wire.Pong{Nonce: message.Nonce})
}

// pong is PONG. The broker sends no PING, so that every nonce is unknown and ignored (W-65).
func (s *Session) pong(value []byte) bool {
	var message wire.PongView
	if message.DecodeValue(value) != nil {
		return s.refuse(wire.CloseBadControlRecord)
	}
	return true
}

// goaway enqueues GOAWAY once, in a negotiated session (W-37, W-67).
func (s *Session) goaway(message *wire.Goaway) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.goawayLocked(message)
}

func (s *Session) goawayLocked(message *wire.Goaway) {
	if !s.Negotiated() || s.warned {
		return
	}
	s.warned = true
	s.ticketing.graceEnd = s.hub.clock.Now().Add(milliseconds(int64(message.GraceMs)))
	value, _ := message.AppendValue(nil) // its fields are numbers and a constant
	s.enqueueLocked(answers, 0, wire.TypeGoaway, value)
}

// encoder is a message that appends its record value.
type encoder interface {
	AppendValue(dst []byte) ([]byte, error)
}

// sendControl enqueues a control record among the answers. False: the session ends.
func (s *Session) sendControl(typ wire.MessageType, message encoder) bool {
	var buf [64]byte
	value, err := message.AppendValue(buf[:0])
	if err != nil {
		s.hub.log.Error("control record cannot be encoded", "type", typ.String(), "error", err)
		return true
	}
	return s.enqueue(answers, 0, typ, value) == peer.Enqueued
}
