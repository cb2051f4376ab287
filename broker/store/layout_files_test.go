package store_test

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"io"
	"regexp"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/disk"
	"github.com/fitzwire/fitz/broker/store/filestore"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// storeFile stores a file whose ID is one byte repeated, since that of an upload is random.
func storeFile(t *testing.T, files *filestore.Store, family uint32, id byte, payload []byte) store.File {
	t.Helper()
	return storeAs(t, files, filestore.Name{Family: family, ID: [16]byte(bytes.Repeat([]byte{id}, 16))}, payload)
}

func storeAs(t *testing.T, files *filestore.Store, name filestore.Name, payload []byte) store.File {
	t.Helper()
	w := must(files.Create(name))
	for n := range uint32(filestore.Blocks(uint64(len(payload)))) {
		block := storetest.Block([16]byte{}, payload, n)
		if err := w.Append(filestore.NewBlock(nil, block.Crc, block.Data)); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Finish(); err != nil {
		t.Fatal(err)
	}
	files.Confirm(name)
	return store.File{ID: name.ID, Size: uint64(len(payload))}
}

// writeFileLayouts stores a key, a record and a message, each with a large body and an attachment.
func writeFileLayouts(t *testing.T, w *storetest.World, family uint32) {
	files := store.Files{
		Body:       storeFile(t, w.Store.FileStore(), family, 0xb0, make([]byte, 300)),
		Attachment: storeFile(t, w.Store.FileStore(), family, 0xa0, []byte("attached")),
	}
	request := &wire.CommitApplyRequest{HasFiles: true, Parts: []wire.CommitPart{
		{Kind: wire.CommitPartKindPut, Put: wire.CommitPartPut{Route: "kv://r/a/files", Key: []byte("key")}},
		{Kind: wire.CommitPartKindAppend, Append: wire.CommitPartAppend{Route: "stream://r/files/s", Metadata: []byte("m"), Discriminator: "d"}},
		{Kind: wire.CommitPartKindSend, Send: wire.CommitPartSend{Route: "queue://r/a/files"}},
	}}
	for part := range request.Parts {
		request.Files = domain.ListFiles(request.Files, part, files)
	}
	var reply wire.CommitApplyReply
	s := w.Session()
	s.FamilyNumber = family
	if code := s.Call(wire.TypeCommitApply, request, &reply); code != 0 || reply.Verdict.Kind != wire.CommitVerdictKindCommitted {
		t.Fatalf("the commit gets %v, %+v", code, reply.Verdict.Rejected)
	}
}

// describeFiles writes the names and bytes of a small file and of a pack, and the blocks of the
// packed file in a backup.
func describeFiles(t *testing.T, out io.Writer) {
	fs, limits := vfs.NewMem(), bounds.Default()
	e := must(disk.Open(directory(fs)))
	defer e.Close()
	files := filestore.New(&limits, clock.System())
	if err := files.Open(e.Directory()); err != nil {
		t.Fatal(err)
	}
	file := storeFile(t, files, 0x0102, 0xf0, append(make([]byte, bounds.AttachmentBlockBytes), "end"...))
	storeFile(t, files, 0x0102, 0xe0, []byte("alone"))
	zeros := regexp.MustCompile(`(00){64,}`)
	short := func(content []byte) string {
		return zeros.ReplaceAllStringFunc(hex.EncodeToString(content), func(run string) string {
			return fmt.Sprintf("(%d zeros)", len(run)/2)
		})
	}

	reference := append(append([]byte{2}, file.ID[:]...), store.AppendNumbers(nil, file.Size)...)
	err := e.Apply([]store.Batch{{{Key: store.ReferenceKey(store.KVRows.Key(0x0102, "r/a/k", nil)), Value: reference}}}, false)
	for key, value := range store.FilePairs(files, e, &err) {
		fmt.Fprintf(out, "block in a backup %x = %s\n", key, short(value))
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range []func(){func() {}, files.Close} { // which seals the pack
		step()
		for _, name := range slices.Sorted(slices.Values(must(fs.List("data/attachments")))) {
			fmt.Fprintf(out, "data/attachments/%s = %s\n", name, short([]byte(contents(fs)["data/attachments/"+name])))
		}
	}
}
