package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/fitzwire/fitz/internal/dev/languages"
)

// A driver is an SDK's program of the conformance suite (docs/conformance/driver-protocol.md), with one client.
type driver struct {
	*server
	sent    int
	replies map[int]driverLine // that were read while waiting for another line
	events  map[string]driverLine
}

type object = map[string]any

// A driverLine is a reply or an event.
type driverLine struct {
	ID  int
	OK  driverFields
	Err json.RawMessage
	Ev  string
	driverFields
}

// driverFields are the fields that the benchmark reads.
type driverFields struct {
	Attachment, Message, Request json.RawMessage
	Size                         json.Number
	Items                        []driverFields
}

const driverClient = "client"

// driverCommand builds a language's driver.
func (b *bench) driverCommand(language *languages.Language) ([]string, error) {
	if language.Name == languages.Go {
		program := filepath.Join(b.dir, "fitz-driver")
		return []string{program}, b.build(func(ctx context.Context) error {
			out, err := exec.CommandContext(ctx, "go", "build", "-o", program, "./generated/go/fitz/cmd/fitz-driver").CombinedOutput()
			if err != nil {
				return fmt.Errorf("go build: %w\n%s", err, out)
			}
			return nil
		})
	}
	if err := language.Check(b.ctx); err != nil {
		return nil, fmt.Errorf("%w: %w", errMissing, err)
	}
	root, err := os.Getwd()
	if err != nil {
		return nil, err
	}
	return language.Driver, b.build(func(ctx context.Context) error { return language.Prepare(ctx, root, os.Stderr) })
}

// startDriver runs a driver on the client's core, connected to s.
func (b *bench) startDriver(command []string, s *server) (*driver, error) {
	_, core, _ := strings.Cut(b.cores, ",")
	process, err := b.spawnOn(core, "", command...)
	if err != nil {
		return nil, err
	}
	d := &driver{server: process, replies: map[int]driverLine{}, events: map[string]driverLine{}}
	_, err = d.do(object{"cmd": "client.connect", "as": driverClient, "args": object{"url": "tcp://" + s.Address}})
	return d, err
}

// begin sends a command, and returns what waits for its reply.
func (d *driver) begin(command object) (await func() (driverFields, error)) {
	d.sent++
	id := d.sent
	command["id"] = id
	err := d.commands.Encode(command)
	return func() (driverFields, error) {
		for err == nil && d.replies[id].ID == 0 {
			err = d.readLine()
		}
		return d.replies[id].OK, err
	}
}

func (d *driver) do(command object) (driverFields, error) { return d.begin(command)() }

// call runs a command of the client.
func (d *driver) call(name string, args object) (driverFields, error) {
	return d.do(object{"cmd": name, "client": driverClient, "args": args})
}

func (d *driver) awaitEvent(name string) (_ driverFields, err error) {
	for err == nil && d.events[name].Ev == "" {
		err = d.readLine()
	}
	return d.events[name].driverFields, err
}

// readLine fails at the error of any command.
func (d *driver) readLine() error {
	var line driverLine
	switch err := d.answers.Decode(&line); {
	case err != nil:
		return fmt.Errorf("the driver: %w", err)
	case line.Err != nil:
		return fmt.Errorf("the driver's command %d failed: %s", line.ID, line.Err)
	case line.Ev != "":
		d.events[line.Ev] = line
	default:
		d.replies[line.ID] = line
	}
	return nil
}
