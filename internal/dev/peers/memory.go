package main

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"strconv"

	"github.com/fitzwire/fitz/internal/dev/languages"
)

const (
	// memoryPrefix, before a language, selects its peak memory as if it were a row.
	memoryPrefix = "memory-"

	memoryCall = "rpc://bench/files/all/read"
)

// memoryShares are the payloads of the other SDKs, as parts of --gigabytes. Two show whether memory follows the size.
var memoryShares = []float64{1.0 / 80, 1.0 / 20}

// A footprint is the peak memory for one payload.
type footprint struct {
	Name        string
	Language    string
	Bytes       int64
	Queue, Call growth
}

// growth is the peak resident bytes above those of the idle process.
type growth struct{ Broker, Client int64 }

func memoryNames() (names []string) {
	for _, language := range languages.Table {
		names = append(names, memoryPrefix+language.Name)
	}
	return names
}

// Size returns the payload's size with its unit.
func (f footprint) Size() string { return scaled(float64(f.Bytes), "B", "kB", "MB", "GB") }

func mebibytes(n int64) string { return fmt.Sprintf("%.0f MiB", float64(n)/(1<<20)) }

func (f footprint) String() string {
	return fmt.Sprintf("%s: %s through a queue: broker %s, client %s; through a call: broker %s, client %s", f.Name, f.Size(),
		mebibytes(f.Queue.Broker), mebibytes(f.Queue.Client), mebibytes(f.Call.Broker), mebibytes(f.Call.Client))
}

func (rep *report) measureLanguage(b *bench, language *languages.Language) error {
	command, err := b.driverCommand(language)
	if err != nil {
		return err
	}
	b.broker = b.fitzd
	shares := memoryShares
	if language.Name == languages.Go {
		shares = []float64{1}
	}
	for _, share := range shares {
		f := footprint{Name: memoryPrefix + language.Name, Language: language.Name, Bytes: int64(share * b.gigabytes * gigabyte)}
		if f.Queue, err = b.measureGrowth(command, f.Bytes, (*driver).passQueue); err != nil {
			return fmt.Errorf("queue: %w", err)
		}
		if f.Call, err = b.measureGrowth(command, f.Bytes, (*driver).passCall); err != nil {
			return fmt.Errorf("call: %w", err)
		}
		fmt.Printf("%s\n", f)
		rep.Memory = append(rep.Memory, f)
	}
	return nil
}

// measureGrowth passes one payload through a new broker and a new client.
func (b *bench) measureGrowth(command []string, size int64, pass func(*driver, int64) error) (g growth, err error) {
	s, err := b.start(fitzServer)
	if err != nil {
		return g, err
	}
	defer s.kill()
	d, err := b.startDriver(command, s)
	if err != nil {
		return g, err
	}
	defer d.kill()
	if _, err := d.do(object{"cmd": "source.open", "as": "payload", "args": object{"zeros": size}}); err != nil {
		return g, err
	}
	broker, brokerErr := s.watchGrowth()
	client, clientErr := d.watchGrowth()
	if err := errors.Join(brokerErr, clientErr, pass(d, size)); err != nil {
		return g, err
	}
	g.Broker, brokerErr = broker()
	g.Client, clientErr = client()
	return g, errors.Join(brokerErr, clientErr)
}

// watchGrowth returns what reads by how much the peak resident memory has exceeded the present.
func (s *server) watchGrowth() (func() (int64, error), error) {
	const resetPeak = "5" // proc_pid_clear_refs(5)
	if err := os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", s.pid), []byte(resetPeak), 0); err != nil {
		return nil, err
	}
	idle, err := s.peakMemory()
	return func() (int64, error) {
		peak, err := s.peakMemory()
		return peak - idle, err
	}, err
}

var peakLine = regexp.MustCompile(`VmHWM:\s*(\d+) kB`)

func (s *server) peakMemory() (int64, error) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", s.pid))
	match := peakLine.FindSubmatch(status)
	if match == nil {
		return 0, errors.Join(fmt.Errorf("process %d has ended", s.pid), err)
	}
	kibibytes, err := strconv.ParseInt(string(match[1]), 10, 64)
	return kibibytes << 10, err
}

func (d *driver) passQueue(size int64) error {
	uploaded, err := d.call("attachment.upload", object{"route": stockQueue, "source": "payload"})
	if err != nil {
		return err
	}
	if _, err := d.call("queue.send", object{"route": stockQueue, "attachment": uploaded.Attachment}); err != nil {
		return err
	}
	received, err := d.call("queue.receive", object{"selector": stockQueue, "attachments": true})
	if err != nil || len(received.Items) != 1 {
		return errors.Join(err, expectCount("messages", len(received.Items), 1))
	}
	return d.download(received.Items[0], size)
}

// passCall has the client call itself.
func (d *driver) passCall(size int64) error {
	serve := object{"cmd": "rpc.serve", "client": driverClient, "as": "worker", "args": object{"selector": memoryCall, "attachments": true}}
	if _, err := d.do(serve); err != nil {
		return err
	}
	answer := d.begin(object{"cmd": "rpc.call", "client": driverClient, "args": object{"route": memoryCall, "source": "payload"}})
	request, err := d.awaitEvent("rpc.request")
	if err == nil {
		err = d.download(request, size)
	}
	if err == nil {
		_, err = d.do(object{"cmd": "rpc.finish", "of": "worker", "args": object{"request": request.Request, "bytes": "00"}})
	}
	if err == nil {
		_, err = answer()
	}
	return err
}

func (d *driver) download(owner driverFields, size int64) error {
	read, err := d.call("attachment.download", object{"attachment": owner.Attachment, "discard": true})
	if err == nil && read.Size.String() != strconv.FormatInt(size, 10) {
		return fmt.Errorf("%s bytes arrived, want %d", read.Size, size)
	}
	return err
}
