// Package link connects the nodes of a cluster (docs/protocol/cluster.md). A connection begins with
// a hello from the node that dials and a reply. What follows depends on its kind.
package link

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"regexp"
	"strconv"
	"strings"

	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/internal/poison"
)

// greeting begins every connection, and names the version of this protocol.
const greeting = "fitz node 1\n"

// Kind is the purpose of a connection.
type Kind string

// The kinds. A node's other connections last no longer than its control connection.
const (
	Control  Kind = "control"  // reports, votes and heartbeats
	Appends  Kind = "appends"  // log entries with their payloads
	Snapshot Kind = "snapshot" // one snapshot
	Relayed  Kind = "relay"    // one client's bytes
	// Files carries requests for attachment files and their answers, one after the other. It has no
	// keep-alives, and may be silent for any time.
	Files Kind = "files"
)

// FileConns is the most connections of the kind Files that a node opens to another.
const FileConns = 8

// Hello is the first message of a connection. Fields that a later release adds are ignored.
type Hello struct {
	Kind    Kind   `json:"kind"`
	From    string `json:"from"`
	To      string `json:"to"`
	ID      uint64 `json:"id"`      // of the sender's directory
	Cluster uint64 `json:"cluster"` // 0 until the sender has joined one
	// Process is random. It tells a node that reconnects from another one with the same name.
	Process uint64  `json:"process"`
	Address string  `json:"address"` // at which the sender can be reached
	Version string  `json:"version"` // of its program
	Client  *Client `json:"client,omitempty"`
}

// Client describes the connection that a relay carries.
type Client struct {
	Listener    string                 `json:"listener"`
	Remote      netip.AddrPort         `json:"remote"` // zero on a Unix socket
	Credentials *transport.Credentials `json:"credentials,omitempty"`
	Policy      *Policy                `json:"policy,omitempty"` // of the listener
	// Key is the hash of the client key that the follower has verified. Only QUIC has one, because any other TLS ends
	// on the leader (CL-28).
	Key string `json:"key,omitempty"`
	// DrainMs is the grace that the client gets when the follower shuts down.
	DrainMs uint32 `json:"drain_ms,omitempty"`
	// Pipe is set for a named pipe.
	Pipe *transport.PipeClient `json:"pipe,omitempty"`
}

// ClientOf describes a connection that a listener has accepted.
func ClientOf(listener config.Listener, nc net.Conn) *Client {
	c := &Client{Listener: listener.Name, Policy: new(PolicyOf(listener)), Key: transport.ClientKey(nc)}
	if ip, ok := nc.RemoteAddr().(interface{ AddrPort() netip.AddrPort }); ok { // TCP or UDP
		c.Remote = ip.AddrPort()
	}
	if credentials, ok := transport.PeerCredentials(nc); ok {
		c.Credentials = &credentials
	}
	c.Pipe = transport.PipeClientOf(nc)
	return c
}

// RemoteAddr returns the client's address.
func (c *Client) RemoteAddr() net.Addr {
	if c.Pipe != nil {
		return c.Pipe.Addr()
	}
	if !c.Remote.IsValid() {
		return &net.UnixAddr{Net: "unix"}
	}
	return net.TCPAddrFromAddrPort(c.Remote)
}

var nodeName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9-]{0,62}$`)

// textMax is the most bytes of an address, a version, a listener's name or a reason.
const textMax = 512

func (h *Hello) check() error {
	switch {
	case h.Kind != Control && h.Kind != Appends && h.Kind != Snapshot && h.Kind != Relayed && h.Kind != Files:
		return fmt.Errorf("its hello has the unknown kind %.40q", h.Kind)
	case !nodeName.MatchString(h.From) || !nodeName.MatchString(h.To) || h.ID == 0:
		return errors.New("its hello has no valid name or id")
	case (h.Kind == Relayed) != (h.Client != nil):
		return errors.New("its hello has a client without a relay, or a relay without a client")
	case !plain(h.Address) || !plain(h.Version) || h.Client != nil && !h.Client.plain():
		return errors.New("its hello has a string that is too long or not printable")
	}
	return nil
}

// plain reports whether all strings of the client are short and printable.
func (c *Client) plain() bool {
	return plain(c.Listener) && plain(c.Key) && (c.Pipe == nil || plain(c.Pipe.SID) && plain(c.Pipe.Unproved))
}

func plain(text string) bool {
	return len(text) <= textMax && !strings.ContainsFunc(text, func(r rune) bool { return !strconv.IsPrint(r) })
}

// reply answers a hello. One without a reason accepts the connection.
type reply struct {
	Rejected string `json:"rejected,omitempty"` // why the sender cannot belong to this cluster
	Busy     string `json:"busy,omitempty"`     // why it should try again
	Checked  bool   `json:"checked,omitempty"`  // the relay's policy is met, which a follower of release 0.5.0 expects to hear
}

// Rejection is the error of a node that cannot belong to the other node's cluster as it is
// configured, or of a relay whose listener the leader cannot stand in for.
type Rejection struct{ Reason string }

func (r *Rejection) Error() string { return r.Reason }

func (r reply) err() error {
	switch {
	case !plain(r.Rejected) || !plain(r.Busy):
		return errors.New("the reply has a string that is too long or not printable")
	case r.Rejected != "":
		return &Rejection{r.Rejected}
	case r.Busy != "":
		return errors.New(r.Busy)
	}
	return nil
}

// WriteJSON writes a value after its length.
func WriteJSON(w io.Writer, value any) error {
	text, err := json.Marshal(value)
	if err == nil {
		_, err = w.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(text))), text...))
	}
	return err
}

// ReadJSON reads what WriteJSON has written, up to cluster_message_bytes_max.
func ReadJSON(from io.Reader, value any) error {
	var length [4]byte
	if _, err := io.ReadFull(from, length[:]); err != nil {
		return err
	}
	size := binary.BigEndian.Uint32(length[:])
	if size > bounds.ClusterMessageBytesMax {
		return errors.New("a message exceeds cluster_message_bytes_max")
	}
	text := make([]byte, size)
	if _, err := io.ReadFull(from, text); err != nil {
		return err
	}
	defer poison.Overwrite(text)
	return json.Unmarshal(text, value)
}

// tlsHandshake is the first byte of a TLS connection.
const tlsHandshake = 0x16

// ErrSpeaksTLS is the error of Accept without a TLS configuration, if the other node has one.
var ErrSpeaksTLS = errors.New("it uses TLS, and this node has no cluster.tls")

func readHello(from io.Reader) (h Hello, err error) {
	var first [len(greeting)]byte
	switch _, err := io.ReadFull(from, first[:]); {
	case err != nil:
		return h, err
	case first[0] == tlsHandshake:
		return h, ErrSpeaksTLS
	case string(first[:]) != greeting:
		return h, errors.New("it is not a node; clients connect to another port")
	}
	if err := ReadJSON(from, &h); err != nil {
		return h, err
	}
	return h, h.check()
}
