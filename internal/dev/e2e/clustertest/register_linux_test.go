package clustertest

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

const (
	registerRoute = "kv://test/register/values"
	neverReturned = math.MaxInt64
	// A reader abandons a read after this time and sends another. A frozen leader thus wakes up to reads that began after
	// its successor's writes.
	readPatience = 300 * time.Millisecond
)

// register records the reads and writes of one key at a time.
type register struct {
	number atomic.Int64 // of the key in use
	began  time.Time

	mu        sync.Mutex
	histories map[string][]porcupine.Operation
}

// access is a write of a value, or a read that returned it.
type access struct {
	write bool
	value string
}

func newRegister() *register {
	return &register{began: time.Now(), histories: map[string][]porcupine.Operation{}}
}

func (r *register) now() int64 { return int64(time.Since(r.began)) }

func (r *register) record(key string, a access, called, returned int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.histories[key] = append(r.histories[key], porcupine.Operation{Input: a, Call: called, Return: returned})
}

func (r *register) read(ctx context.Context, c *fitz.Client, _ string) error {
	ctx, cancel := context.WithTimeout(ctx, readPatience)
	defer cancel()
	key, called := fmt.Sprint(r.number.Load()), r.now()
	value, _, err := c.KV().Get(ctx, registerRoute, key)
	if err == nil {
		r.record(key, access{value: string(value)}, called, r.now())
	}
	return err
}

func (r *register) write(ctx context.Context, c *fitz.Client, name string) error {
	key, called := fmt.Sprint(r.number.Load()), r.now()
	err := c.KV().Put(ctx, registerRoute, key, []byte(name), nil)
	returned := r.now()
	if err != nil {
		returned = neverReturned
	}
	r.record(key, access{write: true, value: name}, called, returned)
	return err
}

var registerModel = porcupine.Model{
	Init: func() any { return "" },
	Step: func(state, input, _ any) (bool, any) {
		a := input.(access)
		return a.write || state == a.value, a.value
	},
}

func (r *register) verify(t *testing.T) {
	operations := 0
	for key, history := range r.histories {
		read := map[string]bool{}
		for _, op := range history {
			if a := op.Input.(access); !a.write {
				read[a.value] = true
			}
		}
		// A failed write that no read returned can be ordered last. Leaving it out keeps the search small.
		history = slices.DeleteFunc(history, func(op porcupine.Operation) bool {
			return op.Return == neverReturned && !read[op.Input.(access).value]
		})
		if !porcupine.CheckOperations(registerModel, history) {
			t.Errorf("the history of key %s is not linearizable: %v", key, history)
		}
		operations += len(history)
	}
	t.Logf("%d operations on %d registers were checked", operations, len(r.histories))
}
