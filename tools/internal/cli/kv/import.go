package kv

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/arg"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
	"github.com/fitzwire/fitz/tools/internal/cli/payload"
)

// A transaction cannot set a TTL, so keys that expire are stored by a commit, which holds less.
// Each of its parts repeats the route.
const commitBytesMax = bounds.BatchUploadBytesMax - bounds.CommitPartsMax*bounds.RouteBytesMax

type importCmd struct {
	Route         string `arg:"" help:"kv://realm/area/resource"`
	File          string `arg:"" optional:"" default:"-" type:"file" completes:"files" help:"File written by export, or - for standard input."`
	AttachmentDir string `name:"attachment-dir" placeholder:"DIR" completes:"files" help:"Read the attachments from this directory, to which export has written them."`

	SkipAttachments bool `name:"skip-attachments" help:"Store a key without its attachment if export or import had no --attachment-dir."`
	SkipUnknown     bool `name:"skip-unknown" help:"Ignore the members of a line that the command does not know."`
}

// Help is the long help text.
func (*importCmd) Help() string {
	return `Each line is an object with "key" or "key_base64", and "value" or "value_base64". Keys that are not in the input stay as they are.
A line with an unknown member, or with an attachment that cannot be stored, is an error, unless a flag says to skip that.
Standard error reports what is skipped, and counts the keys that have already expired.

A key with "expires_at" expires at that time, by this machine's clock: a date and time with a zone, or Unix time in seconds or
milliseconds. Without that, "ttl" is its time to live, in seconds or as a duration such as "90m", and "ttl_ms" the same in
milliseconds; 0 and -1 mean none. Spellings such as "expiresAt", "expiry", "expires_in" and "pttl" work too.

An input of up to ` + budget + ` is one atomic transaction; if a key expires, of up to ` +
		fmt.Sprintf("%d keys or %d MiB", bounds.CommitPartsMax, commitBytesMax>>20) + `.
A larger input is stored in several, each reported on standard error, and each key with an attachment is stored on its own. Other
clients can then see a partial import, and a failure leaves it in place. It is safe to repeat the import.`
}

// Run stores the pairs.
func (c *importCmd) Run(a *cli.App) error {
	if err := arg.CheckRoute(&route.KV, c.Route); err != nil {
		return err
	}
	source, err := payload.Open(a, c.File)
	if err != nil {
		return err
	}
	defer func() { _ = source.Close() }() // it was only read
	return a.RunChange(func(ctx context.Context, client *fitz.Client) error {
		m := &importing{App: a, client: client, route: c.Route, dir: c.AttachmentDir, uploaded: map[string]*fitz.Attachment{}}
		err := payload.ReadLines(ctx, source, payload.DocumentLines, c.parse, func(pairs []exported) error {
			for _, pair := range pairs {
				if err := m.add(ctx, pair); err != nil {
					return err
				}
			}
			return nil
		})
		if err == nil {
			err = m.finish(ctx)
		}
		return cli.MustBeRead(err)
	})
}

// parse reads a line, and rejects one that cannot be stored whole unless a flag allows that.
func (c *importCmd) parse(number int, text string) (exported, error) {
	pair, err := parseExported(number, text)
	switch {
	case err != nil:
	case len(pair.unknown) > 0 && !c.SkipUnknown:
		err = fmt.Errorf("the member %.60q is unknown: correct it, or give --skip-unknown", pair.unknown[0])
	case pair.attached && (pair.file == "" || c.AttachmentDir == "") && !c.SkipAttachments:
		err = errors.New("the key has an attachment: give --attachment-dir DIR to both export and import, or --skip-attachments")
	}
	return pair, err
}

// importing is one run of importCmd.
type importing struct {
	*cli.App
	client     *fitz.Client
	route, dir string
	uploaded   map[string]*fitz.Attachment // by file name, so that keys which have shared an attachment still do

	pending  batch
	expiries map[int]time.Time // of the pending operations, by line
	several  bool              // the input is not one transaction
	tooMuch  bool              // for its size, and not only for an attachment
	unknown  []string          // the members that were reported

	expired, leftOut uint64
}

// add stores a pair, or keeps it for the next transaction.
func (m *importing) add(ctx context.Context, pair exported) error {
	m.reportUnknown(pair)
	switch {
	case pair.name == "":
		return nil
	case pair.file != "" && m.dir != "":
		if err := m.commitPart(ctx); err != nil { // it may have an earlier line of the same key
			return err
		}
		return m.storeAttached(ctx, pair)
	case pair.attached:
		m.leftOut++
	}
	for !m.keep(pair) {
		m.tooMuch = true
		if err := m.commitPart(ctx); err != nil {
			return err
		}
	}
	return nil
}

// reportedMembersMax is how many unknown members an import names.
const reportedMembersMax = 20

// reportUnknown names each unknown member once.
func (m *importing) reportUnknown(pair exported) {
	for _, name := range pair.unknown {
		if len(m.unknown) > reportedMembersMax || slices.Contains(m.unknown, name) {
			continue
		}
		m.unknown = append(m.unknown, name)
		if len(m.unknown) > reportedMembersMax {
			m.Note("line %d: further unknown members are ignored too", pair.line)
		} else {
			m.Note("line %d: the member %.60q is unknown, and is ignored in every line", pair.line, name)
		}
	}
}

// keep adds a pair to the pending ones, and reports whether it fits.
func (m *importing) keep(pair exported) bool {
	b, expires := m.pending, !pair.expiresAt.IsZero()
	if !b.add(pair.operation) {
		return false
	}
	if n := len(b.operations); (expires || m.expiries != nil) && n > 1 && (n > bounds.CommitPartsMax || b.bytes > commitBytesMax) {
		return false
	}
	m.pending = b
	if expires && m.expiries == nil {
		m.expiries = map[int]time.Time{}
	}
	if expires {
		m.expiries[pair.line] = pair.expiresAt
	}
	return true
}

// ttl returns what is left of a key's life, which is 0 if it has no expiry time. It counts a key
// that has expired.
func (m *importing) ttl(expiresAt time.Time) (ttl time.Duration, alive bool) {
	if expiresAt.IsZero() {
		return 0, true
	}
	if ttl = time.Until(expiresAt); ttl <= 0 {
		m.expired++
	}
	return ttl, ttl > 0
}

// commitPart stores the pending pairs, if there are any, as one of several transactions.
func (m *importing) commitPart(ctx context.Context) error {
	m.several = true
	if len(m.pending.operations) == 0 {
		return nil
	}
	return m.commit(ctx)
}

// commit stores the pending pairs atomically.
func (m *importing) commit(ctx context.Context) (err error) {
	operations := m.pending.operations
	count := len(operations)
	if m.expiries == nil {
		err = m.pending.commit(ctx, m.client, m.route)
	} else {
		count, err = m.commitExpiring(ctx)
	}
	if err != nil {
		return err
	}
	if m.several {
		cause := "a key with an attachment is stored on its own"
		if m.tooMuch {
			cause = "too much for one transaction"
		}
		m.Note("%s: stored up to line %d", cause, operations[len(operations)-1].line)
	}
	m.pending, m.expiries = batch{}, nil
	return m.PrintDone(map[string]any{"route": m.route, "count": count})
}

// commitExpiring stores the pending pairs with their TTLs, and returns their number. A commit takes
// a key once, so its last line counts.
func (m *importing) commitExpiring(ctx context.Context) (count int, err error) {
	operations, seen := m.pending.operations, map[string]bool{}
	var commit fitz.Commit
	for _, o := range slices.Backward(operations) {
		if seen[o.key] {
			continue
		}
		seen[o.key] = true
		if ttl, alive := m.ttl(m.expiries[o.line]); alive {
			commit.Put(m.route, o.key, o.value, &fitz.CommitPutOptions{TTL: ttl})
			count++
		}
	}
	if count == 0 {
		return 0, nil
	}
	if _, err := m.client.Commit(ctx, &commit); err != nil {
		return 0, fmt.Errorf("up to line %d: %w", operations[len(operations)-1].line, err)
	}
	return count, nil
}

// storeAttached uploads a pair's attachment and stores the pair at once, because the broker removes
// an upload that no key names.
func (m *importing) storeAttached(ctx context.Context, pair exported) (err error) {
	attachment, shared := m.uploaded[pair.file]
	if !shared {
		if attachment, err = m.upload(ctx, pair); err != nil {
			return fmt.Errorf("line %d: %w", pair.line, err)
		}
		m.uploaded[pair.file] = attachment
	}
	ttl, alive := m.ttl(pair.expiresAt)
	if !alive {
		return nil
	}
	_, err = m.client.KV().Set(ctx, m.route, pair.key, pair.value, &fitz.SetOptions{TTL: ttl, Attachment: attachment})
	switch {
	case shared && fitz.CodeOf(err) == fitz.CodeAttachmentNotFound: // its other keys are gone
		delete(m.uploaded, pair.file)
		return m.storeAttached(ctx, pair)
	case err != nil:
		return fmt.Errorf("line %d: %w", pair.line, err)
	}
	return m.PrintDone(map[string]any{"route": m.route, "count": 1})
}

func (m *importing) upload(ctx context.Context, pair exported) (*fitz.Attachment, error) {
	file, err := os.OpenInRoot(m.dir, pair.file)
	if err != nil {
		return nil, cli.Usage("--attachment-dir: %w", err)
	}
	source := &payload.Upload{App: m.App, ReadCloser: file, Size: pair.fileBytes}
	defer source.Close()
	if info, err := file.Stat(); err != nil || !info.Mode().IsRegular() || uint64(info.Size()) != pair.fileBytes {
		return nil, cli.Usage("--attachment-dir: %s is not a file of %d bytes", file.Name(), pair.fileBytes)
	}
	return source.Store(ctx, m.client, m.route)
}

// finish stores the last pairs, and says what is left out.
func (m *importing) finish(ctx context.Context) error {
	commit := m.commit
	if m.several {
		commit = m.commitPart
	}
	if err := commit(ctx); err != nil {
		return err
	}
	if m.expired > 0 {
		m.Note("left out %s whose expiry time has passed", display.Counted(m.expired, "key"))
	}
	if m.leftOut > 0 {
		m.Note("left out %s", display.Counted(m.leftOut, "attachment"))
	}
	return nil
}
