// Command goworker is the Go SDK's worker for the tests of conformance/flows, whose package comment describes it.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: goworker URL ADDRESS")
	}
	if err := serve(context.Background(), os.Args[1], world(os.Args[2])); err != nil {
		log.Fatal(err)
	}
}

func serve(ctx context.Context, url string, w world) error {
	client, err := fitz.Connect(ctx, url)
	if err != nil {
		return err
	}
	defer client.Close()
	handle := func(ctx context.Context, m *fitz.QueueMessage) error {
		program, err := w.ask(ctx, question{Flow: string(m.Body)})
		if err != nil {
			return err
		}
		r := &run{world: w, queue: client.Queue(), message: m}
		return r.all(ctx, program.Ops)
	}
	options := &fitz.ConsumeOptions{Concurrency: 32, Reservation: 5 * time.Second}
	if _, err := client.Queue().Consume(ctx, "queue://flows/test/*", handle, options); err != nil {
		return err
	}
	fmt.Println("ready")
	ended := make(chan error, 2)
	go func() { ended <- client.RunUntilSignal(ctx) }()
	go func() {
		_, err := io.Copy(io.Discard, os.Stdin)
		ended <- err
	}()
	return <-ended
}

// world is the address of the test.
type world string

type question struct {
	Flow  string   `json:"flow"`
	Step  string   `json:"step,omitempty"`
	Trace []string `json:"trace,omitempty"`
}

type answer struct {
	Ops          []op
	Value, Error string
	Final        bool
}

// ask hangs up when ctx is cancelled.
func (w world) ask(ctx context.Context, q question) (a answer, _ error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", string(w))
	if err != nil {
		return a, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	if err := json.NewEncoder(conn).Encode(q); err != nil {
		return a, err
	}
	err = json.NewDecoder(conn).Decode(&a)
	return a, err
}
