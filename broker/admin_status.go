package broker

import (
	"encoding/hex"
	"time"

	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/version"
)

// programName is the program that this package is the inside of.
const programName = "fitzd"

// status looks at the broker. The numbers are those of one look at each part, not of one instant.
func (in *instance) status() adminapi.Status {
	built := version.Of(programName, wire.SpecVersion, wire.SpecFingerprint)
	census := in.hub.Census()
	s := adminapi.Status{
		Program: built.Program, Version: built.Version, Commit: built.Commit, SpecFingerprint: built.Fingerprint,
		Lifetime:      hex.EncodeToString(in.lifetime[:]),
		StartedAt:     in.startedAt.UTC().Format(domain.MilliTime),
		UptimeSeconds: in.clock.Now().Sub(in.started).Round(time.Millisecond).Seconds(),
		State:         in.currentState(),
		Storage:       in.store.Status(),
		Tenants:       in.tenants(),
		Sessions: adminapi.Sessions{
			TCP: uint64(census.TCP), Websocket: uint64(census.WebSocket), QUIC: uint64(census.QUIC),
			Preauth: uint64(in.acceptor.preauth.Len()), Paused: uint64(census.Paused)},
		Listeners: make([]adminapi.Listener, 0, len(in.doors)),
	}
	for _, d := range in.doors {
		s.Listeners = append(s.Listeners, adminapi.Listener{
			Name: d.config.Name, Transport: d.config.Kind(), Address: d.socket.Addr().String(), Auth: in.host.asks(d.config), Tls: d.config.TLS != nil})
	}
	for _, d := range in.domains {
		d.Status(&s)
	}
	s.Bounds = in.boundsInUse(census.OutboundBytes, s.RPC)
	return s
}

// asks reports whether clients of a listener must show a token.
func (h *host) asks(l config.Listener) string {
	if l.Auth == config.AuthToken || l.Transport == config.TransportAdmin && h.adminTokenUse(l) == adminapi.PageAccessAdminTokenRequired {
		return adminapi.ListenerAuthToken
	}
	if l.Auth == config.AuthPeer {
		return adminapi.ListenerAuthPeer
	}
	return adminapi.ListenerAuthAnonymous
}

// boundsInUse is how much is in use of the bounds that concern the whole process.
func (in *instance) boundsInUse(outbound int64, calls adminapi.RPC) []adminapi.BoundUse {
	limits := &in.config.Limits
	use := func(name string, used, limit int64) adminapi.BoundUse {
		return adminapi.BoundUse{Name: name, Used: uint64(used), Limit: uint64(limit)}
	}
	return []adminapi.BoundUse{
		use("connections_max", int64(in.acceptor.slots.Used()), limits.ConnectionsMax),
		use("preauth_sessions_max", int64(in.acceptor.preauth.Len()), limits.PreauthSessionsMax),
		use("inbound_total_bytes_max", in.inbound.Used(), limits.InboundTotalBytesMax),
		use("outbound_total_bytes_max", outbound, limits.OutboundTotalBytesMax),
		use("rpc_pending_max", int64(calls.Waiting), limits.RPCPendingMax),
		use("rpc_running_max", int64(calls.Running), limits.RPCRunningMax),
		use("attachment_pipe_bytes_max", in.attachment.PipeBytes(), limits.AttachmentPipeBytesMax),
	}
}
