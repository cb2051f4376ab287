package kv

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/internal/osfile"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/arg"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
	"github.com/fitzwire/fitz/tools/internal/cli/payload"
)

// A scan reports no expiry times, so export reads each key again: this many at a time, or until
// their values have this many bytes.
const (
	exportReadsMax = 128
	exportBytesMax = 4 << 20
)

type exportCmd struct {
	Route           string `arg:"" help:"kv://realm/area/resource"`
	AttachmentDir   string `name:"attachment-dir" xor:"attachments" placeholder:"DIR" completes:"files" help:"Write the attachments to files in this directory, which is created if necessary."`
	SkipAttachments bool   `name:"skip-attachments" xor:"attachments" help:"Export the keys without their attachments."`
}

// Help is the long help text.
func (*exportCmd) Help() string {
	return `The output is that of "fitz kv ls --json", with expires_at for each key that has a TTL: a snapshot of all keys and values, without
versions. It must be read within kv_tx_age_ms, and is complete only if the exit code is 0. Expiry times are read just after the
snapshot, and standard error counts the keys that have changed in between. A held key is exported as one that expires when its hold
would end.

With --attachment-dir, attachment_file names each key's file, and the output begins when all files are complete. If a key has an
attachment, the exit code is 1 without that flag or --skip-attachments.`
}

// Run prints all pairs.
func (c *exportCmd) Run(a *cli.App) error {
	if err := arg.CheckRoute(&route.KV, c.Route); err != nil {
		return err
	}
	x := &export{App: a, route: c.Route, dir: c.AttachmentDir, lines: a.Stdout, files: map[string]fitz.Attachment{}}
	run := x.printPairs
	if x.dir != "" {
		if err := osfile.MkdirPrivate(x.dir); err != nil {
			return cli.Usage("--attachment-dir: %w", err)
		}
		run = x.printAfterFiles
	}
	if err := a.RunRead(run); err != nil {
		return cli.MustBeRead(err)
	}
	if x.changed > 0 {
		a.Note("%s changed during the export: the value is that of the snapshot, but the expiry time is the later one, or none "+
			"after a delete", display.Counted(x.changed, "key"))
	}
	// The failure follows all lines, so that an import at the other end of a pipe sees the attachments and fails too.
	if x.leftOut > 0 && !c.SkipAttachments {
		return fmt.Errorf("the export lacks %s: give --attachment-dir DIR, or --skip-attachments", display.Counted(x.leftOut, "attachment"))
	}
	if x.leftOut > 0 {
		a.Note("left out %s", display.Counted(x.leftOut, "attachment"))
	}
	return nil
}

// export is one run of exportCmd.
type export struct {
	*cli.App
	route, dir       string
	lines            io.Writer
	files            map[string]fitz.Attachment // to download, by file name
	changed, leftOut uint64
}

// printAfterFiles keeps the lines in a temporary file until the attachments are saved. So no
// download uses up the snapshot's time, and an import at the other end of a pipe finds every file
// that a line names.
func (x *export) printAfterFiles(ctx context.Context, client *fitz.Client) error {
	spool, err := os.CreateTemp(x.dir, ".lines.*.part")
	if err != nil {
		return err
	}
	defer func() { _, _ = spool.Close(), os.Remove(spool.Name()) }() // it is only a copy
	buffered := bufio.NewWriter(spool)
	x.lines = buffered
	if err := cmp.Or(x.printPairs(ctx, client), buffered.Flush()); err != nil {
		return err
	}
	for name, attachment := range x.files {
		path := filepath.Join(x.dir, name)
		switch err := (payload.AttachmentTarget{File: &path}).Save(ctx, x.App, client, attachment); {
		case fitz.CodeOf(err) == fitz.CodeAttachmentNotFound:
			return fmt.Errorf("a key has lost its attachment during the export; repeat it: %w", err)
		case err != nil:
			return err
		}
	}
	if _, err := spool.Seek(0, io.SeekStart); err != nil {
		return err
	}
	_, err = io.Copy(x.Stdout, spool)
	return err
}

func (x *export) printPairs(ctx context.Context, client *fitz.Client) error {
	return client.KV().View(ctx, x.route, func(snapshot *fitz.KVTransaction) error {
		var pairs []fitz.KVPair
		size := 0
		for pair, err := range snapshot.Scan(ctx, nil) {
			if err != nil {
				return err
			}
			pairs, size = append(pairs, pair), size+len(pair.Value)
			if len(pairs) < exportReadsMax && size < exportBytesMax {
				continue
			}
			if err := x.printWithExpiry(ctx, client, snapshot, pairs); err != nil {
				return err
			}
			pairs, size = nil, 0
		}
		return x.printWithExpiry(ctx, client, snapshot, pairs)
	})
}

// printWithExpiry prints pairs of the snapshot, except those that have expired since it has yielded
// them.
func (x *export) printWithExpiry(ctx context.Context, client *fitz.Client, snapshot *fitz.KVTransaction, pairs []fitz.KVPair) error {
	entries, errs := make([]fitz.KVEntry, len(pairs)), make([]error, len(pairs))
	var reads sync.WaitGroup
	for i, pair := range pairs {
		reads.Add(1)
		go func() {
			defer reads.Done()
			entries[i], _, errs[i] = client.KV().GetEntry(ctx, x.route, pair.Key)
		}()
	}
	reads.Wait()
	if err := cmp.Or(errs...); err != nil {
		return err
	}
	for i, pair := range pairs {
		if entries[i].Version == 0 || !bytes.Equal(entries[i].Value, pair.Value) {
			_, alive, err := snapshot.Get(ctx, pair.Key) // a key that has expired is absent from the snapshot too (K-44)
			if err != nil {
				return err
			}
			if !alive {
				continue
			}
			x.changed++
		}
		if err := x.PrintJSON(x.lines, x.object(pair, entries[i])); err != nil {
			return err
		}
	}
	return nil
}

// object returns the line of a pair, and notes its attachment.
func (x *export) object(pair fitz.KVPair, entry fitz.KVEntry) map[string]any {
	object := withExpiry(pairObject(x.route, pair), entry)
	switch {
	case pair.Attachment == nil:
	case x.dir == "":
		x.leftOut++
	default:
		sum := sha256.Sum256([]byte(pair.Attachment.ID)) // the ID is a secret
		name := hex.EncodeToString(sum[:16])
		object["attachment_file"], x.files[name] = name, *pair.Attachment
	}
	return object
}
