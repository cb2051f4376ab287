package cluster_test

import (
	"bytes"
	"encoding/hex"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/cluster/link"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/filestore"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

const (
	block = bounds.AttachmentBlockBytes
	// With shortIdleMs as attachment_idle_ms, a file without an owner is gone everywhere after idle.
	shortIdleMs = 2000
	idle        = 3 * shortIdleMs * time.Millisecond
)

// inClusterWith is inCluster with other limits.
func inClusterWith(t *testing.T, change func(*bounds.Limits), test func(*world)) {
	simulate(t, 1, func(w *world) {
		w.limits = func(c *config.Config) { change(&c.Limits) }
		w.found("a", "b", "c")
		test(w)
	})
}

func shortIdle(l *bounds.Limits) { l.AttachmentIdleMs = shortIdleMs }

// payload returns bytes that depend on a name.
func payload(name string, size int) []byte {
	var seed [32]byte
	copy(seed[:], name)
	data := make([]byte, size)
	_, _ = rand.NewChaCha8(seed).Read(data) // it never fails
	return data
}

// storedFile is a payload that was uploaded.
type storedFile struct {
	fitz.Attachment
	data []byte
}

func (f storedFile) name() filestore.Name {
	name := filestore.Name{Family: 1}
	_, _ = hex.Decode(name.ID[:], []byte(f.ID))
	return name
}

func (n *node) has(f storedFile) bool { return slices.Contains(n.disk.shelf.names(), f.name()) }

func (w *world) upload(c *fitz.Client, data []byte) storedFile {
	w.Helper()
	attachment, err := c.Upload(background, keyspace, bytes.NewReader(data))
	w.must(err)
	return storedFile{attachment, data}
}

// putFile stores a key with an attachment, with a new client.
func (w *world) putFile(key string, size int) storedFile {
	w.Helper()
	c := w.connect("writer", w.awaitLeader())
	f := w.upload(c, payload(key, size))
	w.must(c.KV().Put(background, keyspace, key, nil, &fitz.WriteOptions{Attachment: &f.Attachment}))
	w.must(c.Close())
	return f
}

// download returns the error of a download, and fails the test if that succeeds with other bytes.
func (w *world) download(c *fitz.Client, f storedFile) error {
	w.Helper()
	var got bytes.Buffer
	err := c.Download(background, f.Attachment, &got)
	if err == nil && !bytes.Equal(got.Bytes(), f.data) {
		w.Fatalf("the download has %d bytes that differ from the %d uploaded", got.Len(), len(f.data))
	}
	return err
}

func (w *world) expectFile(f storedFile) {
	w.Helper()
	w.must(w.download(w.connect("reader", w.awaitLeader()), f))
}

func (w *world) expectCode(err error, want fitz.Code) {
	w.Helper()
	if failure := new(*fitz.Error); !errors.As(err, failure) || (*failure).Code != want {
		w.Fatalf("got %v, want %v", err, want)
	}
}

func (w *world) handOver(to *node) {
	w.Helper()
	old := w.awaitLeader()
	_, err := old.HandOver(to.name)
	if w.must(err); w.awaitLeader(old) != to {
		w.Fatalf("%s does not lead", to.name)
	}
}

func (w *world) clogFiles(clogged bool) { w.net.change(func() { w.net.filesClogged = clogged }) }

// openUpload begins an upload whose source is a pipe.
func (w *world) openUpload(c *fitz.Client) (source *io.PipeWriter, result <-chan error) {
	from, source := io.Pipe()
	ended := make(chan error, 1)
	go func() {
		_, err := c.Upload(background, keyspace, from)
		_ = from.Close()
		ended <- err
	}()
	w.Cleanup(func() { _ = source.Close() })
	return source, ended
}

func TestAcknowledgedFileSurvivesAPowerCutAndTheLossOfTheLeader(t *testing.T) {
	inCluster(t, func(w *world) {
		leader := w.awaitLeader()
		followers := w.others(leader)
		w.clogFiles(true)
		time.AfterFunc(3*time.Second, func() { w.clogFiles(false) })
		f := w.putFile("key", 3*block+1)
		w.cutPowerEverywhere()
		for _, n := range followers {
			w.start(n)
		}
		w.expectFile(f)
	})
}

func TestFileIsCopiedWhileItIsUploaded(t *testing.T) {
	inCluster(t, func(w *world) {
		leader := w.awaitLeader()
		source, result := w.openUpload(w.connect("client", w.others(leader)[0]))
		_, err := source.Write(make([]byte, 3*block))
		w.must(err)
		for _, n := range w.others(leader) {
			w.await("the first blocks on a follower", func() bool { return n.disk.shelf.Bytes() == 3*filestore.BlockBytes })
		}
		w.net.change(func() { // the copies continue on new connections
			for c := range w.net.conns {
				if c.kind == link.Files {
					c.abort()
					c.peer.abort()
				}
			}
		})
		w.must(source.Close())
		w.must(<-result)
	})
}

func TestUploadWaitsForAMajorityWhileOtherWritesGoOn(t *testing.T) {
	inClusterWith(t, func(l *bounds.Limits) { l.ClusterDiskWriteMs = 400 }, func(w *world) {
		leader := w.awaitLeader()
		c, term := w.connect("client", leader), leader.Describe().Term
		w.clogFiles(true)
		source, result := w.openUpload(c)
		const blocks = 300
		go func() { _, _ = source.Write(make([]byte, blocks*block)) }()
		pass(3 * time.Second)
		if stored := leader.disk.shelf.Bytes() / filestore.BlockBytes; stored == 0 || stored > blocks/2 {
			w.Fatalf("the leader alone has stored %d blocks", stored) // the upload may then wait for its source for ever
		}
		w.must(c.KV().Put(w.within(100*time.Millisecond), keyspace, "key", nil, nil))
		w.expectCode(<-result, fitz.CodeAttachmentBackendError)
		if leader.Describe().Term != term {
			w.Error("the leader has changed")
		}
	})
}

func TestUploadNeedsNoMoreThanAMajority(t *testing.T) {
	inCluster(t, func(w *world) {
		stuck := w.others(w.awaitLeader())[0]
		w.net.change(func() { stuck.host.frozen = true })
		began := time.Now()
		f := w.putFile("key", 150*block)
		if took := time.Since(began); took > time.Second {
			w.Errorf("the upload took %v", took)
		}
		w.heal()
		w.await("the file on the third node", func() bool { return stuck.has(f) })
	})
}

func TestFileStaysOutOfAFollowersReserve(t *testing.T) {
	for name, free := range map[string]uint64{
		"the reserve is in use": bounds.StorageReserveBytes*3/4 - 1, // flows may use a quarter
		"the file does not fit": bounds.StorageReserveBytes*3/4 + block/2,
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(w *world) {
				full := w.others(w.awaitLeader())[0]
				full.disk.set(func(d *disk) { d.free = free })
				f := w.putFile("key", block)
				pass(5 * time.Second)
				if full.has(f) || full.missingFiles() != 1 {
					w.Fatalf("the full node has the file, or reports %d missing", full.missingFiles())
				}
				w.heal()
				w.await("the file", func() bool { return full.has(f) && full.missingFiles() == 0 })
			})
		})
	}
}

func (n *node) missingFiles() uint64 {
	nodes := n.Describe().Nodes
	return nodes[slices.IndexFunc(nodes, func(m adminapi.ClusterNode) bool { return m.Name == n.name })].MissingFiles
}

func TestNodeThatWasDownFetchesItsFilesAndLeads(t *testing.T) {
	for name, entries := range map[string]int64{"log": bounds.ClusterLogEntriesMax, "snapshot": 1} {
		t.Run(name, func(t *testing.T) {
			inClusterWith(t, func(l *bounds.Limits) { l.ClusterLogEntriesMax, l.AttachmentIdleMs = entries, shortIdleMs }, func(w *world) {
				down := w.others(w.awaitLeader())[0]
				w.kill(down)
				gone := w.putFile("gone", 1)
				w.put("gone", "")
				files := []storedFile{w.putFile("empty", 0), w.putFile("long", 70*block)}
				pass(idle)
				w.start(down)
				w.await("the files", func() bool { return down.has(files[0]) && down.has(files[1]) && down.missingFiles() == 0 })
				pass(time.Second) // its reports reach the leader
				w.handOver(down)
				w.clogFiles(true)
				for _, f := range files {
					w.expectFile(f)
				}
				w.expectCode(w.download(w.connect("reader", down), gone), fitz.CodeAttachmentNotFound)
			})
		})
	}
}

// The node that lacks the file has the longer log, so it wins the election.
func TestLeaderThatLacksAFileHandsOverBeforeItServes(t *testing.T) {
	inCluster(t, func(w *world) {
		old := w.awaitLeader()
		lacking, complete := w.others(old)[0], w.others(old)[1]
		w.kill(lacking)
		f := w.putFile("key", block)
		w.clogFiles(true)
		w.start(lacking)
		w.await("the entry", func() bool { return lacking.missingFiles() == 1 })
		pass(time.Second) // its reports reach the leader
		_, err := old.HandOver(lacking.name)
		w.expectError(err, "still fetching")
		w.kill(complete)
		w.put("later", "value")
		w.kill(old)
		w.start(complete)
		if leader := w.awaitLeader(); leader != complete {
			w.Fatalf("%s serves without the file", leader.name)
		}
		w.expect("later", "value")
		w.expectFile(f)
	})
}

func TestLearnerVotesOnlyWithItsFiles(t *testing.T) {
	inCluster(t, func(w *world) {
		f, wiped := w.putFile("key", block), w.others(w.awaitLeader())[0]
		w.wipe(wiped)
		wiped.disk.shelf.broken = true
		w.start(wiped)
		pass(10 * time.Second)
		if state := wiped.Describe().State; state != adminapi.ClusterStateJoining {
			w.Fatalf("without the file it is %s", state)
		}
		wiped.disk.set(func(d *disk) { d.shelf.broken = false })
		if w.awaitWhole(); !wiped.has(f) {
			w.Fatal("it votes without the file")
		}
	})
}

func TestFileThatNoNodeHasFailsOnlyItsRead(t *testing.T) {
	inCluster(t, func(w *world) {
		lost, kept := w.putFile("lost", block), w.putFile("kept", block)
		pass(time.Second)
		w.cutPowerEverywhere()
		for _, n := range w.nodes {
			w.must(n.disk.shelf.Remove(lost.name(), true))
		}
		w.startAll()
		w.awaitWhole()
		w.expectCode(w.download(w.connect("reader", w.awaitLeader()), lost), fitz.CodeAttachmentCorrupt)
		w.expectFile(kept)
		wiped := w.others(w.awaitLeader())[0]
		w.wipe(wiped)
		w.start(wiped)
		w.awaitWhole()
	})
}

func TestCorruptBlocksAreRepairedFromOtherNodes(t *testing.T) {
	inCluster(t, func(w *world) {
		f, vanished := w.putFile("key", 2*block+1), w.putFile("vanished", block)
		pass(time.Second)
		leader := w.awaitLeader()
		followers := w.others(leader)
		for n, numbers := range map[*node][]uint32{leader: {0, 1}, followers[0]: {0}, followers[1]: {1}} {
			for _, number := range numbers {
				w.must(n.disk.shelf.Overwrite(f.name(), number, bytes.Repeat([]byte{1}, filestore.BlockBytes)))
			}
		}
		w.must(leader.disk.shelf.Remove(vanished.name(), true))
		for range 2 {
			w.expectFile(f)
			w.expectFile(vanished)
			w.clogFiles(true) // the repair has lasted
		}
	})
}

func TestFollowersRemoveFilesWithoutAnOwner(t *testing.T) {
	inClusterWith(t, shortIdle, func(w *world) {
		kept := w.putFile("kept", 1)
		w.putFile("replaced", block)
		w.put("replaced", "")
		c := w.connect("client", w.awaitLeader())
		w.upload(c, payload("never named", block))
		source, result := w.openUpload(c)
		_, err := source.Write(make([]byte, 2*block))
		w.must(err)
		pass(time.Second)
		w.must(source.CloseWithError(io.ErrNoProgress))
		w.expectCode(<-result, fitz.CodeAttachmentAborted)
		pass(idle)
		for _, n := range w.running() {
			if !n.has(kept) || n.disk.shelf.Bytes() > block {
				w.Errorf("%s has %d bytes in %v", n.name, n.disk.shelf.Bytes(), n.disk.shelf.names())
			}
		}
	})
}

// An idle cluster appends nothing, so only the sweep syncs the delete that a node has applied.
func TestNoCrashBringsBackTheOwnerOfARemovedFile(t *testing.T) {
	inClusterWith(t, shortIdle, func(w *world) {
		f := w.putFile("key", block)
		pass(time.Second)
		w.put("key", "")
		for _, n := range w.running() {
			w.await("the sweep", func() bool { return !n.has(f) })
			w.must(store.NamedFiles(n.disk.survivor(0), func(filestore.Name, uint64) {
				w.Errorf("after a power cut, a row of %s names the file", n.name)
			}))
		}
	})
}

func TestFollowerKeepsAFileThatCanStillBeNamed(t *testing.T) {
	inClusterWith(t, shortIdle, func(w *world) {
		leader := w.awaitLeader()
		c, behind := w.connect("client", leader), w.others(leader)[0]
		f := w.upload(c, payload("key", 1))
		w.await("the follower's copy", func() bool { return behind.has(f) })
		expectKept := func(when string) {
			if !behind.has(f) {
				w.Fatalf("the follower has removed the file %s", when)
			}
		}
		for range 10 { // each read keeps it on the leader
			pass(time.Second)
			w.must(w.download(c, f))
		}
		expectKept("while a message could name it")

		behind.disk.hang(true)
		w.must(c.KV().Put(background, keyspace, "key", nil, &fitz.WriteOptions{Attachment: &f.Attachment}))
		w.must(c.KV().Delete(background, keyspace, "key", nil))
		w.await("the leader's sweep", func() bool { return !leader.has(f) })
		pass(5 * time.Second)
		expectKept("before it applied the entry that names it")
		w.heal()
		w.await("the follower's sweep", func() bool { return !behind.has(f) })
	})
}

func TestFileOfAnEarlierLeaderCannotBeNamed(t *testing.T) {
	inCluster(t, func(w *world) {
		old := w.awaitLeader()
		f := w.upload(w.connect("client", old), payload("key", 1))
		pass(time.Second)
		w.handOver(w.others(old)[0])
		err := w.connect("client", w.awaitLeader()).KV().Put(background, keyspace, "key", nil, &fitz.WriteOptions{Attachment: &f.Attachment})
		w.expectCode(err, fitz.CodeAttachmentNotFound)
	})
}
