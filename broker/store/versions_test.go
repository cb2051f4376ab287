package store_test

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/anishathalye/porcupine"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// versioned is a key as the history knows it. Values are unique, and the empty one is an absent key. The version is 0 while
// no reply has shown it.
type versioned struct {
	value   string
	version uint64
}

// keyEvent is one request for one key, with its result.
type keyEvent struct {
	key         string
	write       bool
	value       string // that was written or read
	version     uint64 // of the reply
	conditional bool
	expected    versioned // an earlier result of the same client
	conflict    bool
	lost        bool
}

var versionModel = (&porcupine.NondeterministicModel{
	Partition: func(history []porcupine.Operation) (parts [][]porcupine.Operation) {
		for _, key := range []string{"a", "b"} {
			parts = append(parts, slices.DeleteFunc(slices.Clone(history), func(o porcupine.Operation) bool { return o.Input.(keyEvent).key != key }))
		}
		return parts
	},
	Init: func() []any { return []any{versioned{}} },
	Step: func(state, input, _ any) (next []any) {
		now, e := state.(versioned), input.(keyEvent)
		matches := !e.conditional || e.expected.value == now.value
		switch {
		case !e.write && e.value == now.value && (now.version == 0 || now.version == e.version):
			return []any{versioned{e.value, e.version}}
		case e.write && e.lost && matches:
			return []any{now, versioned{value: e.value}}
		case e.write && (e.lost || e.conflict) && !matches:
			return []any{now}
		case e.write && !e.conflict && matches:
			return []any{versioned{e.value, e.version}}
		}
		return nil
	},
}).ToModel()

type versionClient struct {
	linearClient
	seen map[string]versioned
}

func (c *versionClient) send(typ wire.MessageType, request domain.Message, reply storetest.Decoder) wire.Code {
	runtime.Gosched()
	return c.session.Send(typ, request).Wait(reply)
}

func (c *versionClient) read(key string) {
	began := c.now.Add(1)
	var reply wire.KVReadReply
	if c.call(wire.TypeKVRead, &wire.KVReadRequest{Route: kvRoutes[0], Key: []byte(key)}, &reply) {
		c.record(began, keyEvent{key: key, value: string(reply.Row.Value), version: reply.Row.Version}, 0)
	}
}

func (c *versionClient) record(began int64, e keyEvent, code wire.Code) {
	e.lost, e.conflict = code == storetest.Lost, code == wire.CodeKVVersionConflict
	if code != 0 && !e.lost && !e.conflict {
		c.Errorf("%+v: %v", e, code)
	}
	if code == 0 && (e.version != 0 || e.value == "") {
		c.seen[e.key] = versioned{e.value, e.version}
	}
	c.history = append(c.history, porcupine.Operation{Input: e, Call: began, Return: c.now.Add(1)})
}

// write changes a key with WRITE, as the part of a commit, or in a transaction.
func (c *versionClient) write(key string) {
	began, route := c.now.Add(1), kvRoutes[0]
	e := keyEvent{key: key, write: true, value: fmt.Sprint(began), conditional: c.IntN(3) > 0, expected: c.seen[key]}
	var code wire.Code
	switch form := c.IntN(5); form {
	case 0:
		var begun wire.KVBeginReply
		if e.conditional = false; !c.call(wire.TypeKVBeginWait, &wire.KVBeginWaitRequest{Route: route, Wait: 1000}, &begun) ||
			!c.call(wire.TypeKVPut, &wire.KVPutRequest{Tx: begun.Tx, Route: route, Key: []byte(key), Value: []byte(e.value)}, nil) {
			return
		}
		code = c.send(wire.TypeKVCommit, &wire.KVCommitRequest{Tx: begun.Tx, Route: route, HasExt: true, Ext: wire.KVCommitExt{Persistence: wire.KVPersistenceSync}}, nil)
	case 1:
		var reply wire.CommitApplyReply
		put := wire.CommitPartPut{Route: route, Key: []byte(key), Value: []byte(e.value), IfVersion: e.expected.version, HasIfVersion: e.conditional}
		code = c.send(wire.TypeCommitApply, &wire.CommitApplyRequest{Parts: []wire.CommitPart{{Kind: wire.CommitPartKindPut, Put: put}}, Wait: 1000}, &reply)
		if code == 0 && reply.Verdict.Kind == wire.CommitVerdictKindCommitted {
			e.version = reply.Verdict.Committed.Results[0]
		} else if code == 0 {
			code = reply.Verdict.Rejected.Code
		}
	default:
		request := &wire.KVWriteRequest{Route: route, Key: []byte(key), Sync: true, Wait: 1000, IfVersion: e.expected.version, HasIfVersion: e.conditional}
		if form == 2 {
			request.Verb, e.value = wire.KVVerbRemove, ""
		}
		request.Value = []byte(e.value)
		var reply wire.KVWriteReply
		code = c.send(wire.TypeKVWrite, request, &reply)
		e.version = reply.Version
	}
	c.record(began, e, code)
}

// K-40 to K-43, X-01: reads, conditional writes, commits and transactions of concurrent sessions are linearizable, also across
// power cuts, and no version belongs to two values. A seed is one history.
func TestVersionsAreLinearizable(t *testing.T) {
	var conflicts, swaps atomic.Int64
	n := eachSeed(t, func(tb testing.TB, seed uint64) {
		w, random := storetest.New(tb, storetest.Options{Seed: seed}), rand.New(rand.NewPCG(seed, 1))
		var now atomic.Int64
		var history []porcupine.Operation
		clients := make([]*versionClient, 4)
		for i := range clients {
			clients[i] = &versionClient{linearClient{TB: tb, Rand: rand.New(rand.NewPCG(seed, random.Uint64())), now: &now}, map[string]versioned{}}
		}
		for range 3 {
			w.CutAfter(1 + random.IntN(120))
			var running sync.WaitGroup
			for _, c := range clients {
				c.session, c.history = w.Session(), nil
				running.Go(func() {
					for n := 0; n < 24 && !w.Dark(); n++ {
						if key := string(rune('a' + c.IntN(2))); n == 0 || c.IntN(2) == 0 {
							c.read(key)
						} else {
							c.write(key)
						}
					}
				})
			}
			running.Wait()
			w.PowerCut(0)
			cut := now.Add(1)
			for _, c := range clients {
				for _, o := range c.history {
					if o.Input.(keyEvent).lost {
						o.Return = cut
					}
					history = append(history, o)
				}
			}
		}
		values := map[uint64]string{}
		for _, o := range history {
			e := o.Input.(keyEvent)
			if other, used := values[e.version]; used && e.version != 0 && other != e.value {
				tb.Fatalf("version %d has the values %q and %q", e.version, other, e.value)
			}
			if values[e.version] = e.value; e.conflict {
				conflicts.Add(1)
			} else if e.conditional && !e.lost {
				swaps.Add(1)
			}
		}
		if !porcupine.CheckOperations(versionModel, history) {
			tb.Fatalf("not linearizable: %+v", history)
		}
		w.Check()
	})
	fmt.Printf("%d histories with %d conditions that held and %d conflicts\n", n, swaps.Load(), conflicts.Load())
}
