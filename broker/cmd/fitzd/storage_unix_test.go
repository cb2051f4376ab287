//go:build unix

package main

import (
	"crypto/rand"
	"errors"
	"flag"
	"fmt"
	"io"
	mathrand "math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/internal/program"
	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/disk"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const kvRoute = "kv://r/a/k"

func writeFile(t *testing.T, name string, content []byte) {
	t.Helper()
	if err := os.WriteFile(name, content, 0o600); err != nil {
		t.Fatal(err)
	}
}

// verifyAll starts a broker in a directory, compares it with what the registers were told, and checks it afterwards.
func verifyAll(t *testing.T, dir string, all ...*register) {
	t.Helper()
	p := serve(t, fault{}, dir)
	c := p.dial()
	for _, r := range all {
		r.verify(c)
	}
	c.expectSuccess()
	c.close()
	p.stop()
	checkData(t, dir)
}

// ST-05: one write or flush that fails ends the process, although a second try would succeed. Nothing that was answered is lost.
func TestFailingDisk(t *testing.T) {
	const untilItEnds = 10_000
	for name, c := range map[string]struct {
		fault
		sync     bool
		answered int // at most, after the trigger
	}{
		"write of the log":      {fault{File: ".log", Kind: errorfs.OpFileWrite}, true, 0},
		"zeros of the log":      {fault{File: ".log", Kind: errorfs.OpFileWriteAt}, true, untilItEnds},
		"flush of the log":      {fault{File: ".log", Kind: errorfs.OpFileSync}, true, 0},
		"flush in an idle time": {fault{File: ".log", Kind: errorfs.OpFileSync}, false, 1},
		"write of VERSION":      {fault{File: "VERSION", Kind: errorfs.OpFileWriteAt}, true, 0},
		"new log":               {fault{File: ".log", Kind: errorfs.OpCreate}, true, untilItEnds},
		"write of a table":      {fault{File: ".sst", Kind: errorfs.OpFileWrite}, true, untilItEnds},
		"flush of a table":      {fault{File: ".sst", Kind: errorfs.OpFileSync}, true, untilItEnds},
		"write of the manifest": {fault{File: "MANIFEST", Kind: errorfs.OpFileWrite}, true, untilItEnds},
		"flush of the manifest": {fault{File: "MANIFEST", Kind: errorfs.OpFileSync}, true, untilItEnds},
		"flush of the folder":   {fault{File: "db", Kind: errorfs.OpFileSync}, true, untilItEnds},
	} {
		t.Run(name, func(t *testing.T) {
			dir, r := filepath.Join(t.TempDir(), "data"), &register{route: kvRoute, read: readKV, write: writeKV}
			c.Trigger = dir + ".trigger"
			p := serve(t, c.fault, dir, "--limit", "storage_memtable_bytes=65536")
			client := p.dial()
			r.count(client, true)
			client.expectSuccess()
			writeFile(t, c.Trigger, nil)
			for answered := 1; r.count(client, c.sync) && c.sync; answered++ {
				if answered > c.answered {
					t.Fatalf("%d commits are answered after the failure", answered)
				}
			}
			p.expectExit(program.ExitStorage, "the store has failed", syscall.EIO.Error())
			if c.sync && !errors.Is(client.err, errGone) {
				t.Error(client.err)
			}
			verifyAll(t, dir, r)
		})
	}
}

// ST-06: a small disk fills to its reserve and no further, also across a restart. What is removed makes room again.
func TestDiskFillsAndRecovers(t *testing.T) {
	if testing.Short() {
		t.Skip("broker/store TestReserve has the rule; this adds real files and their compactions")
	}
	t.Run("long values", func(t *testing.T) { filling{disk: 8 << 20, fits: 2 << 20, key: 16, value: 30_000}.run(t) })
	// The engine's list of files has two keys of every table, and becomes as large as the data.
	t.Run("long keys", func(t *testing.T) { filling{disk: 32 << 20, fits: 4 << 20, key: bounds.KVKeyBytesMax}.run(t) })
}

// filling has the bytes of a disk, of the pairs that it takes at least, and of each key and value.
type filling struct{ disk, fits, key, value int }

func (f filling) run(t *testing.T) {
	dir, small := filepath.Join(t.TempDir(), "data"), fault{Size: uint64(f.disk)}
	p := serve(t, small, dir)
	c, pair, stored := p.dial(), make([]byte, f.key+f.value), 0
	put := func(tx uint64) {
		rand.Read(pair) // so that nothing is compressed, and every table has keys of the whole range
		pair[0] &= 0x7f // in front of the end of the range that is deleted
		c.call(wire.TypeKVPut, &wire.KVPutRequest{Tx: tx, Route: kvRoute, Key: pair[:f.key], Value: pair[f.key:]}, nil)
	}
	for c.transact(put) {
		stored++
	}
	if errors.Is(c.err, errGone) {
		p.expectExit(program.ExitDone)
	}
	c.expectRefusal(wire.CodeKVBusy, "storage_reserve_bytes")
	c.useVolatile()
	c.close()
	p.kill()
	if summary := checkData(t, dir); !strings.Contains(summary, fmt.Sprintf("kv: %d keys", stored)) || stored*len(pair) < f.fits {
		t.Fatalf("%d pairs were stored:\n%s", stored, summary)
	}

	p = serve(t, small, dir)
	c = p.dial()
	c.transact(func(tx uint64) {
		c.call(wire.TypeKVDeleteRange, &wire.KVDeleteRangeRequest{Tx: tx, Route: kvRoute, End: []byte{0xff}}, nil)
	})
	p.until("free", func(s adminapi.Status) bool { return s.Storage.Bytes < small.Size/4 && s.Storage.Problem == "" })
	c.transact(put)
	c.expectSuccess()
	c.close()
}

func (c *caller) transact(mutate func(tx uint64)) bool {
	var begun wire.KVBeginReply
	c.call(wire.TypeKVBegin, &wire.KVBeginRequest{Route: kvRoute, Mode: wire.KVTxModeReadWrite, Persistence: wire.KVPersistenceSync}, &begun)
	if mutate(begun.Tx); errors.As(c.err, new(refusal)) {
		refused := c.err
		c.err = nil
		c.call(wire.TypeKVRollback, &wire.KVRollbackRequest{Tx: begun.Tx, Route: kvRoute}, nil)
		c.err = refused
	}
	return c.call(wire.TypeKVCommit, &wire.KVCommitRequest{Tx: begun.Tx, Route: kvRoute}, nil)
}

var fullDisk = flag.Bool("full-disk", false, "run TestDeletesOnAFullDisk")

// ST-06: a DELETE takes as much space as its key until it is merged, and frees none while a snapshot is open. Neither fills the disk.
func TestDeletesOnAFullDisk(t *testing.T) {
	if !*fullDisk {
		t.Skip("needs -full-disk, as in test:full: broker/store has the rules; this adds real files and their compactions")
	}
	const keyBytes, together = 500, 100
	small := fault{Size: 12 << 20}
	p := serve(t, small, filepath.Join(t.TempDir(), "data"))
	c, reader := p.dial(), p.dial()
	each := func(number int, mutate func(tx uint64, key []byte)) bool {
		return c.transact(func(tx uint64) {
			random, key := mathrand.NewChaCha8([32]byte{byte(number), byte(number >> 8)}), make([]byte, keyBytes)
			for range together {
				_, _ = random.Read(key) // never fails
				mutate(tx, key)
			}
		})
	}
	put := func(tx uint64, key []byte) {
		c.call(wire.TypeKVPut, &wire.KVPutRequest{Tx: tx, Route: kvRoute, Key: key}, nil)
	}
	remove := func(tx uint64, key []byte) {
		c.call(wire.TypeKVDelete, &wire.KVDeleteRequest{Tx: tx, Route: kvRoute, Key: key}, nil)
	}
	stored, removed := 0, 0
	for each(stored, put) {
		stored++
	}
	c.expectRefusal(wire.CodeKVBusy, "storage_reserve_bytes")

	var snapshot wire.KVBeginReply
	reader.call(wire.TypeKVBegin, &wire.KVBeginRequest{Route: kvRoute, Mode: wire.KVTxModeReadOnly}, &snapshot)
	for removed < stored && each(removed, remove) {
		removed++
	}
	if removed < stored { // it depends on how far the merging is; a DELETE that lies beside its key takes next to nothing
		c.expectRefusal(wire.CodeKVBusy, "a read-only transaction")
	}
	reader.call(wire.TypeKVRollback, &wire.KVRollbackRequest{Tx: snapshot.Tx, Route: kvRoute}, nil)
	reader.close()

	for removed < stored && each(removed, remove) {
		removed++
	}
	c.expectSuccess()
	p.until("free", func(s adminapi.Status) bool { return s.Storage.Problem == "" })
	c.close()
}

// A broker that is killed keeps its addresses and its directory for a moment, in which a script has started the next.
func TestStartRightAfterKill(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	old := serve(t, fault{}, dir)
	next := launch(t, fault{}, "", "--data-dir", dir, "--tcp", old.addresses["tcp"])
	select { // nothing shows that it waits, but one that does not has ended by then
	case <-next.ended:
	case <-time.After(bounds.PredecessorWaitMs * time.Millisecond / 5):
	}
	_ = old.command.Process.Kill() // await shows what has gone wrong
	next.await().stop()
}

// ST-07: a second broker, a check and a restore are refused until the owner has ended, which a broker that drains has not.
func TestOneOwner(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	owner := serve(t, fault{}, dir)
	c, lock := owner.dial(), filepath.Join(dir, "db", "LOCK")
	if err := owner.command.Process.Signal(syscall.SIGUSR1); err != nil {
		t.Fatal(err)
	}
	c.Expect(0, wire.TypeGoaway)
	launch(t, fault{}, "", "--data-dir", dir).expectExit(program.ExitConfig, lock, "another process", "--data-dir")
	for _, args := range [][]string{{"check", dir}, {"restore", os.DevNull, dir}} {
		if code, _, stderr := command(t, args...); code != program.ExitFailed || !strings.Contains(stderr, "another process") {
			t.Errorf("%v: exit %d: %s", args, code, stderr)
		}
	}
	c.close()
	owner.expectExit(program.ExitDone)
	serve(t, fault{}, dir).stop()

	writeFile(t, filepath.Join(dir, "VERSION"), []byte("fitz data 999\n"))
	launch(t, fault{}, "", "--data-dir", dir).expectExit(program.ExitConfig, filepath.Join(dir, "VERSION"), "run the fitzd that wrote it")
}

// ST-08: under a unit or in an image without a place for data the broker serves leases, notices and calls, and gives the reason for the
// rest. A directory that is named ends the start.
func TestNoWritableDirectory(t *testing.T) {
	for name, f := range map[string]fault{"unit": {ReadOnly: true}, "image": {Nobody: true}} {
		t.Run(name, func(t *testing.T) {
			root := t.TempDir()
			if err := os.Chmod(root, 0o555); err != nil {
				t.Fatal(err)
			}
			p := launch(t, f, root).await()
			c, problem := p.dial(), p.status().Storage.Problem
			if code, _ := admin(t, p.addresses["admin"], settings.AdminPathReadyz); code != http.StatusOK ||
				!strings.Contains(problem, "--data-dir") || !strings.Contains(p.log.String(), "--data-dir") {
				t.Errorf("readyz %d, problem %q, log:\n%s", code, problem, &p.log)
			}
			c.call(wire.TypeKVBegin, &wire.KVBeginRequest{Route: kvRoute}, nil)
			c.expectRefusal(wire.CodeKVBusy, problem)
			c.call(wire.TypeKVCommit, &wire.KVCommitRequest{Route: kvRoute}, nil)
			c.expectRefusal(wire.CodeKVBusy, problem)
			c.call(wire.TypeQueueReserve, &wire.QueueReserveRequest{Selector: jobs, Reservation: 1}, nil)
			c.expectRefusal(wire.CodeQueueFull, problem)
			c.call(wire.TypeStreamRead, &wire.StreamReadRequest{Selector: "stream://**", Limit: 1}, nil)
			c.expectRefusal(wire.CodeStreamBusy, problem)
			c.call(wire.TypeScheduleListV2, &wire.ScheduleListV2Request{}, nil)
			c.expectRefusal(wire.CodeScheduleBackendError, problem)
			for path, want := range map[string]int{settings.AdminPathBackup: http.StatusServiceUnavailable, settings.AdminPathMetrics: http.StatusOK} {
				if code, body := admin(t, p.addresses["admin"], path); code != want {
					t.Errorf("%s: %d %s", path, code, body)
				}
			}
			c.useVolatile()
			c.close()
			p.stop()
			launch(t, f, root, "--data-dir", "named").expectExit(program.ExitConfig, "named", "--data-dir")
		})
	}
}

// A backup under load has one moment, with all that was answered before it. It is restored, checked and served.
func TestBackupUnderLoad(t *testing.T) {
	dir, all := t.TempDir(), registers()
	p, file, restored := serve(t, fault{}, filepath.Join(dir, "data")), filepath.Join(dir, "backup"), filepath.Join(dir, "restored")
	c, before := p.dial(), registers()
	c.call(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: jobs}, nil)
	for i, r := range all {
		r.count(c, false)
		before[i].durable = r.sent
	}
	c.expectSuccess()
	c.close()
	g := p.clients(200)
	g.count(all)
	g.awaitEnough()
	code, backup := admin(t, p.addresses["admin"], settings.AdminPathBackup)
	if g.end(); code != http.StatusOK {
		t.Fatalf("%d %s", code, backup)
	}

	writeFile(t, file, backup[:len(backup)-1])
	if code, _, stderr := command(t, "restore", file, restored); code != program.ExitFailed || !strings.Contains(stderr, "corrupt or incomplete") {
		t.Errorf("exit %d: %s", code, stderr)
	}
	writeFile(t, file, backup)
	if code, stdout, stderr := command(t, "restore", file, restored); code != program.ExitDone || !strings.Contains(stdout, "queue: 1 messages") {
		t.Fatalf("exit %d: %s%s", code, stdout, stderr)
	}
	for i, r := range all {
		before[i].sent = r.sent
	}
	verifyAll(t, restored, before...)
}

// virtual is a broker in this process and in virtual time, whose disk calls a function in front of each write and flush.
type virtual struct {
	*testing.T
	*broker.Broker
	clock *clock.Manual

	versionWritten atomic.Bool // and not synced yet
	versionSynced  chan struct{}
}

// noteVersion follows the writes and fsyncs of the file VERSION.
func (v *virtual) noteVersion(op errorfs.Op) {
	if op.Path != "data/VERSION" {
		return
	}
	v.versionWritten.Store(op.Kind == errorfs.OpFileWriteAt)
	if op.Kind == errorfs.OpFileSyncData {
		select {
		case v.versionSynced <- struct{}{}:
		default:
		}
	}
}

// awaitVersion waits for the fsync that follows a write by up to a second of real time.
func (v *virtual) awaitVersion() {
	for v.versionWritten.Load() {
		<-v.versionSynced
	}
}

func startVirtual(t *testing.T, before func(), options ...broker.Option) *virtual {
	c, _, err := config.Load([]string{"--tcp", "127.0.0.1:0", "--http", "off", "--admin", "off"}, noEnvironment, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	v := &virtual{T: t, clock: clock.NewManual(storetest.Start), versionSynced: make(chan struct{}, 1)}
	files := storetest.Watch(smallDisk{vfs.NewMem(), t.TempDir(), 1 << 40}, func(op errorfs.Op) error {
		before()
		v.noteVersion(op)
		return nil
	})
	v.Broker, err = broker.Start(t.Context(), c, append(options, broker.WithClock(v.clock), broker.WithDisk(func() (store.Engine, error) {
		return disk.Open(disk.Options{Dir: "data", Limits: &c.Limits, FS: files, Fail: func(err error) { panic(err) }})
	}))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(v.Close)
	return v
}

func (v *virtual) dial() *caller {
	c := dial(v.T, v.Addresses()["tcp"])
	v.Cleanup(c.close)
	return c
}

func (v *virtual) advance(d time.Duration) {
	if v.clock.Advance(d); v.Settle(v.Context()) != nil {
		v.Fatal("the broker does not settle")
	}
}

// acquireFirstLease takes the one lease that waits for the disk, because it stores the family's horizon.
func (c *caller) acquireFirstLease() {
	c.call(wire.TypeLeaseAcquire, &wire.LeaseAcquireRequest{Route: "lease://r/a/first", OwnerID: "o", TTL: 30}, nil)
	c.expectSuccess()
}

// A broker that serves only leases, notices and calls writes nothing after its first lease.
func TestNothingIsWrittenWithoutDurableDomains(t *testing.T) {
	var operations atomic.Int64
	v := startVirtual(t, func() { operations.Add(1) })
	v.awaitVersion()
	v.dial().acquireFirstLease()
	v.advance(time.Minute)
	v.awaitVersion()
	atStart := operations.Load()
	v.dial().useVolatile()
	for range 120 {
		v.advance(time.Minute)
		if _, err := v.Registry().Gather(); err != nil || v.Status().Storage.Kind != config.StorageLocal {
			t.Fatal(err, v.Status().Storage)
		}
	}
	if atStart == 0 || operations.Load() != atStart {
		t.Errorf("%d operations at the start, and %d after it", atStart, operations.Load()-atStart)
	}
}

// /readyz answers 503 until the store is open, and the other pages answer meanwhile.
func TestNotReadyUntilTheStoreIsOpen(t *testing.T) {
	socket, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	expect := func(path string, want int) {
		if code, body := admin(t, socket.Addr().String(), path); code != want {
			t.Errorf("%s: %d %s, want %d", path, code, body, want)
		}
	}
	startVirtual(t, sync.OnceFunc(func() {
		expect(settings.AdminPathReadyz, http.StatusServiceUnavailable)
		expect(settings.AdminPathKVRoutes+"?family=1&selector=kv://**", http.StatusServiceUnavailable)
		expect(settings.AdminPathQueues+"?family=1&selector=queue://**", http.StatusServiceUnavailable)
		for _, path := range []string{settings.AdminPathHealthz, settings.AdminPathStatus, settings.AdminPathMetrics} {
			expect(path, http.StatusOK)
		}
	}), broker.WithListener(config.Listener{Transport: config.TransportAdmin}, socket))
	expect(settings.AdminPathReadyz, http.StatusOK)
}

// W-47, E-11: during a flush of 5 s its session goes on with leases and other types, and the admin interface answers.
func TestSlowFlush(t *testing.T) {
	var slow sync.RWMutex
	v := startVirtual(t, func() {
		slow.RLock()
		defer slow.RUnlock()
	})
	c, begin := v.dial(), &wire.KVBeginRequest{Route: kvRoute, Mode: wire.KVTxModeReadWrite, Persistence: wire.KVPersistenceSync}
	c.acquireFirstLease()
	var begun wire.KVBeginReply
	c.call(wire.TypeKVBegin, begin, &begun)
	c.call(wire.TypeKVPut, &wire.KVPutRequest{Tx: begun.Tx, Route: kvRoute}, nil)
	slow.Lock()
	resume := sync.OnceFunc(slow.Unlock)
	defer resume()
	c.Request(0, wire.TypeKVCommit, &wire.KVCommitRequest{Tx: begun.Tx, Route: kvRoute})
	c.Request(0, wire.TypeKVCommit, &wire.KVCommitRequest{Tx: begun.Tx, Route: kvRoute})
	c.Request(0, wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: jobs})
	c.call(wire.TypeKVBegin, &wire.KVBeginRequest{Route: "kv://r/a/other"}, nil)
	c.useVolatile()
	if _, err := v.Registry().Gather(); err != nil || v.Status().KV.Transactions != 1 {
		t.Errorf("%v, %+v", err, v.Status().KV)
	}

	v.clock.Advance(5 * time.Second)
	c.ExpectRefusal(0, wire.TypeKVCommit, wire.CodeKVBackendError)
	c.ExpectRefusal(0, wire.TypeKVCommit, wire.CodeKVTransactionNotFound)
	c.call(wire.TypeLeaseQuery, &wire.LeaseQueryRequest{Route: "lease://r/a/k"}, nil)
	resume()
	c.Expect(0, wire.TypeQueueEnqueue)
	var value wire.KVGetReply
	c.call(wire.TypeKVBegin, begin, &begun)
	if !c.call(wire.TypeKVGet, &wire.KVGetRequest{Tx: begun.Tx, Route: kvRoute}, &value) || !value.HasValue {
		t.Errorf("%+v, %v", value, c.err)
	}
}

// K-14, W-81: a client that stops reading in the middle of a scan costs a bounded queue, holds up no writer, and loses its snapshot.
func TestClientStopsReadingAScan(t *testing.T) {
	v := startVirtual(t, func() {})
	deaf, writer, limits := v.dial(), v.dial(), bounds.Default()
	writeKV(writer, kvRoute, 1, true)
	writer.expectSuccess()
	var begun wire.KVBeginReply
	deaf.call(wire.TypeKVBegin, &wire.KVBeginRequest{Route: kvRoute}, &begun)
	var sending sync.WaitGroup
	defer sending.Wait()
	defer deaf.close()
	sending.Go(func() {
		for scan := deaf.Framed(rawclient.Encode(t, wire.TypeKVScan, &wire.KVScanRequest{Tx: begun.Tx, Route: kvRoute})); deaf.TryRaw(scan) == nil; {
		}
	})
	for v.Load().Session.Stalled == 0 {
		time.Sleep(time.Millisecond) // until the buffers of the system are full
	}
	writeKV(writer, kvRoute, 2, true)
	writer.expectSuccess()
	writer.close()
	if queued := v.Load().Session.OutboundBytes; queued > limits.SessionReadPauseBytes {
		t.Errorf("%d bytes are queued", queued)
	}
	for i := 0; v.Status().KV.Transactions > 0; i++ {
		if v.advance(time.Duration(limits.SessionWriteTimeoutMs) * time.Millisecond); i == 9 {
			t.Fatal("the transaction stays open")
		}
	}
}
