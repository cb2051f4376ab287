package store_test

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/anishathalye/porcupine"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// A keyspace of the history has these keys. Its content is their values in one array.
const linearKeys = "abc"

type content [len(linearKeys)]string

// event is a transaction from its BEGIN to the answer of its end, or a power cut.
type event struct {
	route       string
	cut         bool
	read, wrote content
	changed     bool // it has sent a COMMIT with mutations
	sync, lost  bool
}

// versions are the contents of a keyspace to which a power cut can return, the oldest first. The last is the present one.
type versions []content

var linearModel = (&porcupine.NondeterministicModel{
	Partition: func(history []porcupine.Operation) (parts [][]porcupine.Operation) {
		for _, route := range kvRoutes {
			parts = append(parts, slices.DeleteFunc(slices.Clone(history), func(o porcupine.Operation) bool {
				return !o.Input.(event).cut && o.Input.(event).route != route
			}))
		}
		return parts
	},
	Init:  func() []any { return []any{versions{{}}} },
	Equal: func(a, b any) bool { return slices.Equal(a.(versions), b.(versions)) },
	Step: func(state, input, _ any) (next []any) {
		v, e := state.(versions), input.(event)
		switch {
		case e.cut:
			for _, c := range v {
				next = append(next, versions{c})
			}
		case e.read != v[len(v)-1]:
		case !e.changed:
			next = append(next, v)
		case e.sync: // once it can be seen, no power cut takes it (ST-04)
			next = append(next, versions{e.wrote})
		default:
			next = append(next, append(slices.Clone(v), e.wrote))
		}
		if e.lost && e.changed && e.read == v[len(v)-1] {
			next = append(next, v)
		}
		return next
	},
}).ToModel()

// linearClient runs transactions in one session.
type linearClient struct {
	testing.TB
	*rand.Rand
	session *storetest.Session
	now     *atomic.Int64
	history []porcupine.Operation
}

// call reports whether the request has succeeded.
func (c *linearClient) call(typ wire.MessageType, request domain.Message, reply storetest.Decoder) bool {
	runtime.Gosched()
	code := c.session.Send(typ, request).Wait(reply)
	if code != 0 && code != storetest.Lost && code != wire.CodeKVIsolationConflict {
		c.Errorf("%v: %v", typ, code)
	}
	return code == 0
}

// transact reads every key with a request of its own, so that a view of two moments would show, and changes some.
func (c *linearClient) transact(route string, mode wire.KVTxMode) {
	e, began := event{route: route, sync: c.IntN(2) == 0}, c.now.Add(1)
	var begun wire.KVBeginReply
	if !c.call(wire.TypeKVBegin, &wire.KVBeginRequest{Route: route, Mode: mode, Persistence: persistence(e.sync)}, &begun) {
		return
	}
	for i := range linearKeys {
		var reply wire.KVGetReply
		if !c.call(wire.TypeKVGet, &wire.KVGetRequest{Tx: begun.Tx, Route: route, Key: []byte{linearKeys[i]}}, &reply) {
			return
		}
		e.read[i] = strings.TrimRight(string(reply.Value), padding)
	}
	if e.wrote, e.changed = e.read, mode == wire.KVTxModeReadWrite; e.changed {
		for _, i := range c.Perm(len(linearKeys))[:2] {
			e.wrote[i] = fmt.Sprint(began)
			value := e.wrote[i] + strings.Repeat(padding, c.IntN(3000))
			if !c.call(wire.TypeKVPut, &wire.KVPutRequest{Tx: begun.Tx, Route: route, Key: []byte{linearKeys[i]}, Value: []byte(value)}, nil) {
				return
			}
		}
	}
	if e.changed && c.IntN(8) == 0 {
		e.changed = false
		c.call(wire.TypeKVRollback, &wire.KVRollbackRequest{Tx: begun.Tx, Route: route}, nil)
	} else {
		e.lost = !c.call(wire.TypeKVCommit, &wire.KVCommitRequest{Tx: begun.Tx, Route: route}, nil)
	}
	c.history = append(c.history, porcupine.Operation{Input: e, Call: began, Return: c.now.Add(1)})
}

// K-02 to K-04, K-18, K-21, ST-04: transactions of concurrent sessions take effect one at a time, each at a moment between its BEGIN and
// its answer, also across power cuts. A seed is one history.
func TestLinearizable(t *testing.T) {
	var transactions, lost atomic.Int64
	n := eachSeed(t, func(tb testing.TB, seed uint64) {
		w, random := storetest.New(tb, storetest.Options{Seed: seed}), rand.New(rand.NewPCG(seed, 0))
		var now atomic.Int64
		var history []porcupine.Operation
		client := func() *linearClient {
			return &linearClient{TB: tb, Rand: rand.New(rand.NewPCG(seed, random.Uint64())), session: w.Session(), now: &now}
		}
		for range 2 {
			w.CutAfter(1 + random.IntN(40))
			clients := []*linearClient{client(), client(), client(), client()}
			var running sync.WaitGroup
			for _, c := range clients {
				running.Go(func() {
					for range 12 {
						c.transact(kvRoutes[c.IntN(len(kvRoutes))], wire.KVTxMode(c.IntN(2)))
					}
				})
			}
			running.Wait()
			w.PowerCut(0)
			cut := now.Add(2)
			history = append(history, porcupine.Operation{Input: event{cut: true}, Call: cut, Return: cut})
			for _, c := range clients {
				for _, o := range c.history {
					if o.Input.(event).lost {
						o.Return = cut - 1
						lost.Add(1)
					}
					history = append(history, o)
				}
			}
		}
		last := client()
		for _, route := range kvRoutes {
			last.transact(route, wire.KVTxModeReadOnly)
		}
		history = append(history, last.history...)
		if transactions.Add(int64(len(history))); !porcupine.CheckOperations(linearModel, history) {
			tb.Fatalf("not linearizable: %+v", history)
		}
	})
	fmt.Printf("%d histories with %d events, and %d answers that a power cut has taken\n", n, transactions.Load(), lost.Load())
}
