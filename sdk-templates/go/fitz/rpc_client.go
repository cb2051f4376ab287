package fitz

import (
	"sync"
	"sync/atomic"

	"github.com/fitzwire/fitz/generated/go/wire"
)

// RPCClient calls workers and serves calls. A call goes to one worker, at most once.
type RPCClient struct {
	baseService
	calls   atomic.Uint64
	workers sync.Map // *RPCWorker by pattern
}

// rpcState is the calls and workers of one session.
type rpcState struct {
	calls       map[uuid]*outgoing
	workers     map[uint64]*enlistment // by label
	invocations map[uuid]*RPCRequest
}

// rpc returns the session's calls and workers. The lock is held.
func (s *session) rpc() *rpcState {
	return stateOf(s, func() *rpcState {
		return &rpcState{map[uuid]*outgoing{}, map[uint64]*enlistment{}, map[uuid]*RPCRequest{}}
	})
}

func (*RPCClient) receivers() receivers {
	return receivers{
		wire.TypeRPCInvoke:    (*session).invoked,
		wire.TypeRPCResponse:  (*session).responded,
		wire.TypeRPCLifecycle: (*session).signalled,
	}
}

func (*RPCClient) busy(s *session) bool { return len(s.rpc().calls) > 0 }

// ending ends the calls and handlers of a session that has ended (P-43).
func (*RPCClient) ending(s *session) {
	for _, call := range s.rpc().calls {
		s.endCall(call, afterSending(s.err))
	}
	for _, r := range s.rpc().invocations {
		r.cancel()
	}
	for _, e := range s.rpc().workers {
		e.close()
	}
	s.rpc().invocations = nil
}
