package clustertest

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/testenv/localcluster"
)

func TestAttachmentOutlastsEveryNodeThatHadItWhenItWasSent(t *testing.T) {
	t.Parallel()
	const route = "queue://test/cluster/files"
	sent := make([]byte, 20<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(sent) // it never fails
	c := newCluster(t, 3)
	down := c.Others(c.found())[0]
	down.Kill()
	holders := c.Others(down)

	sender := c.connect(holders[0].URL())
	c.await(func() error { // an election ends an upload
		file, err := sender.Upload(t.Context(), route, bytes.NewReader(sent))
		if err == nil {
			_, err = sender.Queue().Send(t.Context(), route, nil, &fitz.SendOptions{Attachment: &file, Key: "once"})
		}
		return err
	})
	status, err := holders[0].Status(t.Context())
	must(t, err)
	if status.Leader == holders[1].Name {
		holders[0], holders[1] = holders[1], holders[0]
	}
	must(t, holders[0].Wipe()) // kills the leader between sending and receiving
	must(t, down.Start())

	receiver := c.connect(down.URL())
	var file *fitz.Attachment
	c.await(func() error {
		messages, err := receiver.Queue().Receive(t.Context(), route, &fitz.ReceiveOptions{Attachments: true})
		if err != nil || len(messages) == 0 {
			return errors.Join(err, errors.New("no message"))
		}
		file = messages[0].Attachment
		return nil
	})
	expectFile := func() {
		var got bytes.Buffer
		c.await(func() error {
			got.Reset()
			return receiver.Download(t.Context(), *file, &got)
		})
		if !bytes.Equal(got.Bytes(), sent) {
			t.Fatalf("%d bytes arrived, which differ from the %d sent", got.Len(), len(sent))
		}
	}
	expectFile()

	c.whole()
	c.handOver(down)
	must(t, holders[1].Wipe())
	expectFile()
}

// handOver makes a node the leader.
func (c *cluster) handOver(to *localcluster.Node) {
	c.t.Helper()
	c.await(func() error { // an election can undo a handover
		if c.whole() == to {
			return nil
		}
		output, err := c.cli("cluster", "handover", to.Name, "--admin", to.AdminURL()).CombinedOutput()
		return fmt.Errorf("node %s does not lead: %v %s", to.Name, err, output)
	})
}

// The batch is one log entry, larger than cluster_append_bytes_max.
func TestLargestBatchPassesAFollowerAndOutlastsTheLeader(t *testing.T) {
	t.Parallel()
	const route = "queue://test/cluster/batch"
	entries := make([]fitz.QueueEntry, 1024)
	for i := range entries {
		entries[i].Body = bytes.Repeat(fmt.Appendf(nil, "%04d", i), 1024)
	}
	c := newCluster(t, 3)
	leader := c.found()
	client := c.connect(c.Others(leader)[0].URL())
	c.await(func() error { // an election ends an upload
		_, err := client.Queue().SendMany(t.Context(), route, entries, &fitz.SendManyOptions{Key: "once"})
		return err
	})
	leader.Kill()
	c.await(func() error {
		count := 0
		for m, err := range client.Queue().Peek(t.Context(), route, nil) {
			if err != nil {
				return err
			}
			if count >= len(entries) || !bytes.Equal(m.Body, entries[count].Body) {
				t.Fatalf("message %d is %.12q", count, m.Body)
			}
			count++
		}
		if count != len(entries) {
			t.Fatalf("%d of %d messages are left", count, len(entries))
		}
		return nil
	})
}
