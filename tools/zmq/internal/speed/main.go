// Command speed is one end of a measurement with this module, as testdata/speed.c is with libzmq. The two take the
// same arguments, and do the same work.
//
//	speed PUSH|PULL|REQ|REP ENDPOINT COUNT SIZE
//
// PULL and REP bind, and print their endpoint. Send copies each message, as zmq_send does.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"

	"github.com/fitzwire/fitz/tools/zmq"
)

func main() {
	if len(os.Args) != 5 {
		log.Fatal("usage: speed PUSH|PULL|REQ|REP ENDPOINT COUNT SIZE")
	}
	count, countErr := strconv.Atoi(os.Args[3])
	size, sizeErr := strconv.Atoi(os.Args[4])
	check(errors.Join(countErr, sizeErr))
	run(zmq.Type(os.Args[1]), os.Args[2], count, size)
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func run(kind zmq.Type, endpoint string, count, size int) {
	var z zmq.Context
	s, err := z.Socket(kind, zmq.Options{Linger: -1})
	check(err)
	if kind == zmq.Pull || kind == zmq.Rep {
		endpoint, err = s.Bind(endpoint)
		check(err)
		fmt.Println(endpoint)
	} else {
		check(s.Connect(endpoint))
	}
	ctx, cancel := context.WithCancel(context.Background()) // as in a real program, the calls can be cancelled
	defer cancel()
	body := make([]byte, size)
	for range count {
		if kind == zmq.Push || kind == zmq.Req {
			check(s.Send(ctx, zmq.Message{body}))
		}
		if kind != zmq.Push {
			m, err := s.Recv(ctx)
			check(err)
			if len(m[0]) != size {
				log.Fatalf("a message has %d bytes", len(m[0]))
			}
		}
		if kind == zmq.Rep {
			check(s.Send(ctx, zmq.Message{body}))
		}
	}
	check(z.Close())
}
