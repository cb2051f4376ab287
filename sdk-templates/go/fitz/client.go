package fitz

import (
	"cmp"
	"context"
	"errors"
	"io"
	"iter"
	"sync"

	"github.com/fitzwire/fitz/generated/go/sdk"
)

// Client is a connection to a broker that is opened again whenever it is lost, until Close or until the token of
// WithToken has expired. All methods may be called from any goroutine.
//
// Calls that are made while there is no session wait for the next one, at most for the request timeout. What belongs to
// a session ends with it: leases are lost, raw subscriptions end.
type Client struct {
	*engine
	lease    *LeaseClient
	notice   *NoticeClient
	rpc      *RPCClient
	kv       *KVClient
	stream   *StreamClient
	schedule *ScheduleClient
	queues   *QueueClient
}

// Connect opens a client. The url is fitz://host:port or tcp://host:port for TCP, ws://host:port/path for WebSocket,
// with TLS fitzs://, tls:// or wss://, and unix:///path for a Unix socket. A port that is left out is that of the
// default listener, and an empty url means that of the environment variable FITZ_URL, else DefaultURL.
// quic://host:port needs the import of the package fitzquic. host:port without a scheme means TCP, or WebSocket if it
// has a path or the port 4190, and TLS if a TLS option is given. pipe://NAME is a named pipe, on Windows.
//
// For a cluster, give a name that resolves to all nodes, or several urls with commas between them: the client tries
// every address. fitzs://sha256:HEX@host:port trusts the broker whose public key has that hash, instead of a CA.
//
// One attempt is made, so that a wrong setting shows at once; WithWaitForBroker makes more. Afterwards the client
// reconnects indefinitely, and logs a rejected token or a long outage; see WithToken for the one exception. Connect
// fails with config.invalid for a bad url, option or file, auth.rejected when the broker rejects the token,
// conn.unsupported when the broker lacks a capability that this SDK requires, and conn.refused when there is no
// session: a listener with TLS, no broker behind a proxy, another service at this port, a broker that is older than
// this SDK.
func Connect(ctx context.Context, url string, opts ...Option) (*Client, error) {
	o, err := newOptions(opts)
	at, bad := resolveAddresses(url, o.tls != tlsOptions{})
	if err = errors.Join(err, bad, checkQUIC(at, o), checkPipes(at)); err != nil {
		return nil, in(sdk.OpConnect, "", invalid(err))
	}
	c := newClient(newEngine(o, at))
	if err := c.connect(ctx); err != nil {
		return nil, in(sdk.OpConnect, c.server, err)
	}
	return c, nil
}

// generatedClients returns the clients of the domains that have the key client in the spec. If there are any, the
// generated file clients.go replaces it.
var generatedClients = func(baseService) []service { return nil }

// newClient puts the domains on an engine. Leases come first, so that their holders are the first to learn of a loss.
func newClient(e *engine) *Client {
	base := baseService{e}
	c := &Client{
		engine: e, lease: newLeaseClient(base), notice: &NoticeClient{baseService: base},
		rpc: &RPCClient{baseService: base}, kv: &KVClient{base, newClaimSet()}, stream: &StreamClient{base},
		schedule: &ScheduleClient{base}, queues: newQueueClient(base),
	}
	services := []service{
		c.lease, c.notice, c.rpc, c.kv, c.stream, c.schedule, c.queues, &unsynced{baseService: base}, &link{baseService: base},
		newHolders(base),
	}
	e.setServices(append(services, generatedClients(base)...)...)
	e.leave, e.barrier = c.leave, noticeBarrier
	e.beginClose = sync.OnceFunc(func() { go c.close() })
	return c
}

// Lease returns the operations on leases.
func (c *Client) Lease() *LeaseClient { return c.lease }

// Notice returns the operations on notices.
func (c *Client) Notice() *NoticeClient { return c.notice }

// RPC returns the operations on calls.
func (c *Client) RPC() *RPCClient { return c.rpc }

// KV returns the operations on keys and values.
func (c *Client) KV() *KVClient { return c.kv }

// Queue returns the operations on queues.
func (c *Client) Queue() *QueueClient { return c.queues }

// Stream returns the operations on streams.
func (c *Client) Stream() *StreamClient { return c.stream }

// Schedule returns the operations on schedules.
func (c *Client) Schedule() *ScheduleClient { return c.schedule }

// Status returns the current state.
func (c *Client) Status() ConnStatus {
	now, _ := c.status.latest()
	return now
}

// StatusChanges yields the current state and then every change, until ctx ends or the client is closed. A reader that
// is too slow misses the oldest changes and sees how many.
func (c *Client) StatusChanges(ctx context.Context) iter.Seq[ConnStatus] {
	return c.status.follow(ctx, func(now *ConnStatus, missed uint64) bool {
		now.Missed = missed
		return now.State == sdk.ConnClosed
	})
}

// Commit applies all parts of a commit or none, and returns one result for each part once they are durable. It waits
// for open transactions of its keyspaces and streams, at most for the request timeout.
//
// A rejected part fails the commit with the error that a request of its own would get, such as kv.version_conflict, and
// Error.Part names it. After an error with the outcome unknown, and after the error of ctx, the commit may have been
// applied. After any other nothing has changed.
func (c *Client) Commit(ctx context.Context, commit *Commit) ([]uint64, error) {
	commit = cmp.Or(commit, &Commit{})
	if err := c.checkOwnKeyOfCommit(ctx, commit, nil); err != nil {
		return nil, err
	}
	return c.commit(ctx, commit)
}

// Sync returns when every write that has succeeded on this client has reached a level. It makes many buffered writes
// durable with one fsync. A level that the broker cannot reach fails with commit.level_unreachable: stored with memory
// storage, and replicated without a cluster.
//
// If the broker has restarted or failed over after writes that no Sync had covered, they may be lost. The next Sync
// of stored or replicated then fails once with conn.lost and the outcome unknown.
func (c *Client) Sync(ctx context.Context, level Level) error { return c.sync(ctx, level) }

// Upload stores everything that source yields, and returns the attachment once it is durable. It needs write access to
// route, which is the queue, keyspace or stream that the attachment is for. The broker removes an attachment that no
// write names within a minute (attachment_idle_ms).
//
// Upload has no overall timeout, and resumes after a lost connection. It fails with attachment.not_found after a broker
// restart, and with attachment.aborted, which wraps the cause, if source fails. Cancelling ctx does not interrupt a
// Read of source.
func (c *Client) Upload(ctx context.Context, route string, source io.Reader) (Attachment, error) {
	if source == nil {
		return Attachment{}, in(sdk.OpAttachmentUpload, route, local(sdk.CodeConfigInvalid, "the source is nil", nil))
	}
	return c.upload(ctx, route, attachmentContent, source)
}

// Download writes an attachment to sink. Every block is checked before it is written. After an error, sink has only
// the beginning of the payload.
//
// Download has no overall timeout. A stored attachment resumes after a lost connection. The attachment of a call can
// be read only once, and fails with conn.lost instead. If sink fails, the error is attachment.aborted and wraps the
// cause.
func (c *Client) Download(ctx context.Context, attachment Attachment, sink io.Writer) error {
	_, _, err := c.usable()
	if sink == nil {
		err = local(sdk.CodeConfigInvalid, "the sink is nil", nil)
	}
	if err != nil {
		return in(sdk.OpAttachmentDownload, "", err)
	}
	return c.download(ctx, "", attachmentContent, &attachment, attachment.Size == 0, sink)
}
