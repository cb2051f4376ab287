//go:build unix

package main

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"filippo.io/age"
	"filippo.io/age/armor"

	"github.com/fitzwire/fitz/broker/internal/program"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/backup/encryption"
	"github.com/fitzwire/fitz/internal/input/inputtest"
)

func TestEncryptedBackupIsRestoredOnlyWholeAndWithItsKey(t *testing.T) {
	p := serve(t, fault{}, filepath.Join(t.TempDir(), "data"))
	c := p.dial()
	for range 5 { // more than two chunks of age
		c.call(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: jobs, Body: make([]byte, 30000)}, nil)
	}
	c.expectSuccess()
	c.close()
	_, plain := admin(t, p.addresses["admin"], settings.AdminPathBackup)
	key, _ := age.GenerateX25519Identity()
	other, _ := age.GenerateX25519Identity()
	encrypt := func(failure error) []byte {
		var out bytes.Buffer
		err := encryption.Encrypt(&out, []age.Recipient{key.Recipient()}, func(w io.Writer) error {
			_, err := w.Write(plain)
			return errors.Join(err, failure)
		})
		if !errors.Is(err, failure) {
			t.Fatal(err)
		}
		return out.Bytes()
	}
	whole := encrypt(nil)
	flipped := func(at int) []byte {
		changed := slices.Clone(whole)
		changed[at] ^= 1
		return changed
	}
	var armored bytes.Buffer
	w := armor.NewWriter(&armored)
	if _, err := w.Write(whole); errors.Join(err, w.Close()) != nil {
		t.Fatal(err)
	}
	keyFile := "# public key: " + key.Recipient().String() + "\n" + key.String() + "\n"
	type attempt struct {
		backup       []byte
		key, failure string
	}
	attempts := map[string]attempt{
		"armored":       {armored.Bytes(), keyFile, ""},
		"not encrypted": {plain, keyFile, ""},
		"no key":        {whole, "", "the backup is encrypted; name"},
		"wrong key":     {whole, other.String(), "encrypted for another key"},
		"public key":    {whole, key.Recipient().String(), "want private keys"},
		"mistyped key":  {whole, key.String()[:60], "want private keys"},
		"broken off":    {encrypt(io.ErrUnexpectedEOF), keyFile, "corrupt or incomplete"},
		"cut":           {whole[:len(whole)-1], keyFile, "corrupt or incomplete"},
		"cut header":    {whole[:60], keyFile, "corrupt or incomplete"},
		"first chunk":   {flipped(1000), keyFile, "corrupt or incomplete"},
		"last chunk":    {flipped(len(whole) - 20), keyFile, "corrupt or incomplete"},
	}
	for form, text := range inputtest.Forms(keyFile) {
		attempts[form] = attempt{whole, text, ""}
	}
	for name, a := range attempts {
		dir := filepath.Join(t.TempDir(), "restored")
		args := []string{"restore", written(t, "backup", string(a.backup)), dir}
		if a.key != "" {
			args = append(args, "--age-identity-file", written(t, "key", a.key),
				"--age-identity-file", written(t, "key", other.String()))
		}
		code, stdout, stderr := command(t, args...)
		if a.failure == "" {
			if code != program.ExitDone || !strings.Contains(stdout, "queue: 5 messages") {
				t.Errorf("%s: exit %d: %s%s", name, code, stdout, stderr)
			}
			continue
		}
		oneLine := strings.Count(stderr, "\n") == 1 && !strings.Contains(stderr, key.String()[20:50])
		if code != program.ExitFailed || !strings.Contains(stderr, a.failure) || !oneLine {
			t.Errorf("%s: exit %d: %s", name, code, stderr)
		}
		if left, _ := os.ReadDir(dir); len(left) > 0 {
			t.Errorf("%s: %v is left", name, left)
		}
	}
}
