package admin

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/url"
	"os"

	"filippo.io/age"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/backup"
	"github.com/fitzwire/fitz/internal/backup/encryption"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
	"github.com/fitzwire/fitz/tools/internal/cli/output"
	"github.com/fitzwire/fitz/tools/internal/cli/payload"
)

type familyImportCmd struct {
	File  string         `arg:"" type:"file" completes:"files" help:"An export or a backup, or - for standard input."`
	Admin cli.AdminFlags `embed:""`

	From          uint32   `placeholder:"N" help:"The tenant to take from a backup. By default it has the number of --family."`
	Move          bool     `help:"Keep stream positions valid. Use it only for the export of a frozen tenant that has not served since."`
	IdentityFiles []string `name:"age-identity-file" sep:"none" type:"file" placeholder:"PATH" help:"The private key of an encrypted file, as age-keygen writes it. May be repeated."`

	keysUnused bool // send has found the input unencrypted
}

// Help is the long help text.
func (*familyImportCmd) Help() string {
	return `The data appears whole or not at all, also if the broker crashes. A frozen tenant stays frozen until "fitz family thaw". Any other
turns its clients away during the import. Message ids, KV versions and a cluster's fencing tokens continue above those of the source.
Without --move the tenant gets a new identity, so readers with a stored position fail with stream.log_replaced, as after a restore.
A tenant without stored rows is imported too, with its counters and revocations.

` + cli.AdminTokenHelp
}

// Run imports a family.
func (c *familyImportCmd) Run(a *cli.App) error {
	var identities []age.Identity
	for _, path := range c.IdentityFiles {
		more, err := encryption.ReadIdentities(path)
		if err != nil {
			return cli.Usage("--age-identity-file: %w", err)
		}
		identities = append(identities, more...)
	}
	source, err := payload.Open(a, c.File)
	if err != nil {
		return err
	}
	defer func() { _ = source.Close() }() // it was only read
	return c.Admin.Do(a, func(ctx context.Context, k *cli.AdminClient) error {
		if _, err := k.Family(ctx, settings.AdminPathFamilyImport); err != nil { // verify needs it
			return err
		}
		query, size := c.query(), uint64(0)
		if file, ok := source.(*os.File); ok {
			if size, err = c.verify(ctx, a, file, identities, query); err != nil {
				return c.unreadable(err)
			}
		}
		t, err := c.send(ctx, output.StartProgress(a, "importing", size), k, source, identities, query)
		if c.keysUnused {
			a.Note("%s is not encrypted, so --age-identity-file is not used", display.Text(c.File))
		}
		if err != nil {
			return err
		}
		if t.ImportedEmpty {
			a.Note("the input has no stored rows of the tenant; its counters and revocations are carried over")
		}
		if !c.Move {
			a.Note("this broker keeps its revocations; if the input is from another, repeat those made there since with fitz token revoke")
		}
		if t.Frozen {
			return showFamily(a, t, "is imported, and stays frozen until fitz family thaw")
		}
		return showFamily(a, t, "is imported and serving")
	})
}

func (c *familyImportCmd) query() url.Values {
	query := cli.QueryOf("move", fmt.Sprint(c.Move))
	if c.From != 0 {
		query.Set("from", fmt.Sprint(c.From))
	}
	return query
}

func (c *familyImportCmd) unreadable(err error) error {
	return fmt.Errorf("nothing was imported: %s: %w", display.Text(c.File), err)
}

// verify reads a regular file to its end and rewinds it, so that a corrupt one, or one that is too large, never stops the family. It
// adds the family's size to the query, and returns that of the file. Any other file can be read only once, and has size 0.
func (c *familyImportCmd) verify(ctx context.Context, a *cli.App, file *os.File, identities []age.Identity, query url.Values) (uint64, error) {
	info, err := file.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return 0, err
	}
	p := output.StartProgress(a, "verifying", uint64(info.Size()))
	defer p.Stop()
	plain, err := encryption.Decrypt(io.TeeReader(file, p), identities)
	if err != nil {
		return 0, err
	}
	r, err := backup.NewReader(plain)
	if err != nil {
		return 0, err
	}
	from, bytes := cmp.Or(c.From, a.Family), 0
	if r.Export != nil {
		from = r.Export.Family
	}
	err = r.Each(func(key, value []byte) error {
		if backup.FamilyOf(key) == from {
			bytes += len(key) + len(value)
		}
		return ctx.Err()
	})
	if err != nil {
		return 0, err
	}
	query.Set("bytes", fmt.Sprint(bytes))
	_, err = file.Seek(0, io.SeekStart)
	return uint64(info.Size()), err
}

// send passes the source to the broker, which verifies it as it arrives.
func (c *familyImportCmd) send(
	ctx context.Context, p *output.Progress, k *cli.AdminClient, source io.Reader, identities []age.Identity, query url.Values,
) (t adminapi.Tenant, err error) {
	defer p.Stop()
	plain, err := encryption.Decrypt(io.TeeReader(source, p), identities) // it waits for the first bytes, which the broker would not
	if err != nil {
		return t, c.unreadable(err)
	}
	c.keysUnused = encryption.KeysUnused(plain)
	answer, err := k.RequestWithBody(ctx, settings.AdminPathFamilyImport, query, endOnError{plain})
	if err != nil {
		return t, err
	}
	err = k.DecodeResponse(settings.AdminPathFamilyImport, answer, &t)
	return t, err
}

// endOnError ends where its reader fails, as on a corrupt chunk of an encrypted stream. The broker then answers that the input is
// incomplete, whereas a broken request would leave the outcome unknown.
type endOnError struct{ io.Reader }

func (r endOnError) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	if err != nil {
		err = io.EOF
	}
	return n, err
}
