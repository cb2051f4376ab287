package main

import (
	"bufio"
	"context"
	"errors"
	"os"
	"testing"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/testenv/testtool"
)

func TestWorkerFinishesItsJobBeforeItExits(t *testing.T) {
	if testing.Short() {
		t.Skip("builds the broker")
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	const queue = "queue://shop/mail/welcome"
	fitzd, err := testtool.Build("broker/cmd/fitzd")
	must(err)
	t.Setenv("FITZ_BROKER_BINARY", fitzd)
	t.Setenv(fitz.EnvURL, fitztest.StartProcess(t).URL)
	client, err := fitz.Connect(t.Context(), "")
	must(err)
	defer client.Close()
	_, err = client.Queue().Send(t.Context(), queue, []byte("mia@example.com"), nil)
	must(err)

	output, stdout, err := os.Pipe()
	must(err)
	defer output.Close()
	defer func(before *os.File) { os.Stdout = before }(os.Stdout)
	os.Stdout = stdout
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- errors.Join(run(ctx), stdout.Close()) }()
	line, _ := bufio.NewReader(output).ReadString('\n') // it is empty if run has failed
	stop()
	must(<-ended)
	if line != "welcomed mia@example.com\n" {
		t.Errorf("the worker printed %q", line)
	}
	for m, err := range client.Queue().Peek(t.Context(), queue, nil) {
		t.Errorf("left in the queue: %+v, %v", m, err)
	}
}
