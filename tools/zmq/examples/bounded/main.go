// Command bounded talks CURVE to two hostile peers, and shows that its memory stays within the README's limit. One peer
// subscribes and never reads, and the other floods a socket that this program does not read.
//
// It prints its public key and its two endpoints on one line, for peers.py.
package main

import (
	"context"
	"fmt"
	"log"
	"runtime"
	"time"

	"github.com/fitzwire/fitz/tools/zmq"
	"github.com/fitzwire/fitz/tools/zmq/zmtp"
)

const (
	maxMsgSize = 1 << 20
	published  = 2000 // messages of 100 kB

	// Each of the two peers fills one queue, as the README's section on memory computes it.
	perQueue = (zmq.DefaultQueueBytes+maxMsgSize)*5/4 + 2*maxMsgSize
	limit    = 2 * (perQueue + 256<<10)
)

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	key := zmtp.NewSecretKey()
	options := zmq.Options{
		MaxMsgSize: maxMsgSize,
		Linger:     time.Second, // by default Close would wait 30 seconds for the peer that never reads
		Security: zmtp.CurveServer{
			SecretKey:    key,
			Authenticate: func(context.Context, zmtp.PublicKey) error { return nil }, // any client that knows our key
		},
		OnEvent: func(e zmq.Event) { log.Print(e) },
	}
	var z zmq.Context
	defer z.Close()
	pub, pull := must(z.Socket(zmq.XPub, options)), must(z.Socket(zmq.Pull, options))
	before := heap()
	fmt.Println(key.Public(), must(pub.Bind("tcp://127.0.0.1:*")), must(pull.Bind("tcp://127.0.0.1:*")))

	fmt.Printf("received %q and the subscription %q\n", must(pull.Recv(ctx)), must(pub.Recv(ctx)))
	for poll := time.Tick(10 * time.Millisecond); pull.Stats().RecvBytes < zmq.DefaultQueueBytes; <-poll {
		check(ctx.Err())
	}
	var peak int64
	for i := range published {
		check(pub.Send(ctx, zmq.Message{make([]byte, 100_000)}))
		if i%200 == 199 {
			// A sample includes the garbage that the sockets make while it is taken.
			peak = max(peak, min(heap(), heap(), heap())-before)
		}
	}
	fmt.Printf("the flood has filled %d bytes, and %d of %d messages to the subscriber were dropped\n",
		pull.Stats().RecvBytes, pub.Stats().Dropped.Full, published)
	if peak > limit {
		log.Fatalf("the heap has grown by %d bytes, beyond the limit of %d", peak, limit)
	}
	fmt.Printf("the heap has grown by at most %d bytes, within the limit of %d\n", peak, limit)
}

// heap returns the bytes that are in use.
func heap() int64 {
	runtime.GC()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}
