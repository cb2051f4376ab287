package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"syscall"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

const (
	megabyte = 1_000_000
	// fileMegabytes is the size of the file in a round of the default length.
	fileMegabytes = 200
)

func fileRows() []row {
	return []row{
		{
			claim: claim{Name: "file-upload", Work: "Go SDK, upload in MB", Peer: "socket copy, fsync", Operation: "MB", Durable: true},
			sdk:   true, ours: on(fitzServer, uploading(fitzShelf)), peer: on(copyServer, uploading(copyShelf)),
		},
		{claim: claim{Name: "file-upload-nats", Peer: "NATS object store, no fsync"}, sameAs: "file-upload", peer: on(jetStreamServer, uploading(objectShelf))},
		{
			claim: claim{Name: "file-download", Work: "Go SDK, download in MB", Peer: "socket copy", Operation: "MB"},
			sdk:   true, ours: on(fitzServer, downloading(fitzShelf)), peer: on(copyServer, downloading(copyShelf)),
		},
		{claim: claim{Name: "file-download-nats", Peer: "NATS object store"}, sameAs: "file-download", peer: on(jetStreamServer, downloading(objectShelf))},
		{
			claim: claim{Name: "file-renew", Work: "p99 of lease renewals during an upload at 20 Mbit/s", Peer: "Fitz, idle link",
				Operation: "renewal", Timed: true, Tail: true},
			sdk: true, ours: on(fitzServer, renewingDuringUpload), peer: on(fitzServer, renewingAlone),
		},
	}
}

// A shelf is a client of a server that stores one file.
type shelf struct {
	put func(from io.Reader, size int64) error // replaces the file
	get func(to io.Writer) error
}

type openShelf func(*bench, *server) (shelf, error)

// megabytes returns the size of a file for the length of this run's rounds.
func (b *bench) megabytes() int {
	return max(int(fileMegabytes*b.round.Seconds()/defaultRound.Seconds()), 1)
}

func (s shelf) upload(megabytes int) error {
	size := int64(megabytes) * megabyte
	return s.put(io.LimitReader(new(noiseStream), size), size)
}

func (s shelf) download(megabytes int) error {
	var check noiseStream
	if err := s.get(&check); err != nil {
		return err
	}
	return expectCount("bytes", check.offset, megabytes*megabyte)
}

func uploading(open openShelf) func(*bench, *server) (*load, error) {
	return func(b *bench, s *server) (*load, error) {
		files, err := open(b, s)
		size := b.megabytes()
		return &load{
			server: s,
			steps:  []step{func() (int, error) { return size, files.upload(size) }},
			drain: func() error {
				syscall.Sync() // a side that does not fsync must not leave its writes to the next
				return files.download(size)
			},
		}, err
	}
}

func downloading(open openShelf) func(*bench, *server) (*load, error) {
	return func(b *bench, s *server) (*load, error) {
		files, err := open(b, s)
		if err != nil {
			return nil, err
		}
		size := b.megabytes()
		err = files.upload(size)
		syscall.Sync()
		return serial(s, func() (int, error) { return size, files.download(size) }), err
	}
}

// noiseStream is noise, repeated without end. Read yields it, and Write verifies it.
type noiseStream struct{ offset int }

// next returns up to n further bytes.
func (s *noiseStream) next(n int) []byte {
	rest := noise[s.offset%len(noise):]
	rest = rest[:min(n, len(rest))]
	s.offset += len(rest)
	return rest
}

func (s *noiseStream) Read(p []byte) (int, error) {
	for filled := 0; filled < len(p); {
		filled += copy(p[filled:], s.next(len(p)-filled))
	}
	return len(p), nil
}

func (s *noiseStream) Write(p []byte) (int, error) {
	for rest := p; len(rest) > 0; {
		want := s.next(len(rest))
		if !bytes.HasPrefix(rest, want) {
			return 0, fmt.Errorf("the file differs before byte %d", s.offset)
		}
		rest = rest[len(want):]
	}
	return len(p), nil
}

// fitzShelf stores the file as the attachment of a key.
func fitzShelf(b *bench, s *server) (shelf, error) {
	client, err := b.connectSDK(s)
	route := kvRoute(stockName)
	var file fitz.Attachment
	return shelf{
		put: func(from io.Reader, _ int64) (err error) {
			if file, err = client.Upload(b.ctx, route, from); err != nil {
				return err
			}
			return client.KV().Put(b.ctx, route, stockName, nil, &fitz.WriteOptions{Attachment: &file})
		},
		get: func(to io.Writer) error { return client.Download(b.ctx, file, to) },
	}, err
}

func objectShelf(b *bench, s *server) (shelf, error) {
	js, err := b.connectJetStream(s)
	if err != nil {
		return shelf{}, err
	}
	objects, err := js.CreateObjectStore(b.ctx, jetstream.ObjectStoreConfig{Bucket: stockName})
	return shelf{
		put: func(from io.Reader, _ int64) error {
			_, err := objects.Put(b.ctx, jetstream.ObjectMeta{Name: stockName}, from)
			return err
		},
		get: func(to io.Writer) error {
			object, err := objects.Get(b.ctx, stockName)
			if err != nil {
				return err
			}
			return errors.Join(copyBlocks(to, object), object.Close())
		},
	}, err
}

// renewalRounds is how many times as long as --round a round of renewals is, so that a slow link gives a hundred.
const renewalRounds = 10

// renewing returns the load of a client that extends a lease over a slow link.
func renewing(b *bench, s *server) (*load, *fitz.Client, error) {
	near, err := b.throttle(s)
	if err != nil {
		return nil, nil, err
	}
	client, err := b.connectSDK(near)
	if err != nil {
		return nil, nil, err
	}
	held, err := client.Lease().Acquire(b.ctx, sdkRoute, longTTL, nil)
	l := serial(s, func() (int, error) { return 1, held.Extend(b.ctx, longTTL) })
	return l, client, err
}

func renewingAlone(b *bench, s *server) (*load, error) {
	l, _, err := renewing(b, s)
	return l, err
}

// renewingDuringUpload begins an upload before each round, and cancels it afterwards.
func renewingDuringUpload(b *bench, s *server) (*load, error) {
	l, client, err := renewing(b, s)
	if err != nil {
		return nil, err
	}
	l.least = b.times(renewalRounds)
	l.refill = func() error {
		ctx, cancel := context.WithCancel(b.ctx)
		ended := make(chan error, 1)
		go func() {
			_, err := client.Upload(ctx, kvRoute(stockName), new(noiseStream))
			ended <- err
		}()
		l.drain = func() error {
			cancel()
			if err := <-ended; !errors.Is(err, context.Canceled) {
				return fmt.Errorf("the upload did not last the round: %w", err)
			}
			return nil
		}
		return nil
	}
	return l, nil
}
