package clustertest

import (
	"context"
	"net"
	"testing"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

//
func TestFailureThroughAFollowerHasTheClientsAddress(t *testing.T) {
	const queue = "queue://r/a/failing"
	c, ctx := newCluster(t, 3), t.Context()
	follower := c.Others(c.found())[0]
	addresses := make(chan string, 1)
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		if err == nil {
			select {
			case <-addresses: // of an earlier session
			default:
			}
			addresses <- conn.LocalAddr().String()
		}
		return conn, err
	}
	q := c.connect(follower.URL(), fitz.WithDialer(dial), fitz.WithServiceName("mailer")).Queue()
	id, err := q.Send(ctx, queue, nil, nil)
	must(t, err)
	messages, err := q.Receive(ctx, queue, nil)
	must(t, err)
	worker := <-addresses
	must(t, messages[0].Reject(ctx, "broken"))

	failures, err := q.Failures(ctx, queue, id, nil)
	must(t, err)
	if len(failures) != 1 || failures[0].Address != worker || failures[0].Service != "mailer" {
		t.Errorf("the worker is %s, and the failures are %+v", worker, failures)
	}
}
