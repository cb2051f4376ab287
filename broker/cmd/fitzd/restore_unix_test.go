//go:build unix

//lint:file-ignore SA1019 Operators have X25519 keys, and older releases of age know no others.

package main

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"filippo.io/age"
	"filippo.io/age/armor"

	"github.com/fitzwire/fitz/broker/cluster/certs"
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
			if strings.Contains(stderr, "the backup is not encrypted") != (name == "not encrypted") {
				t.Errorf("%s: %q", name, stderr)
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

func (p *process) revoke(query string) {
	p.Helper()
	request, _ := http.NewRequest(http.MethodPost, "http://"+p.addresses["admin"]+settings.AdminPathRevocationAdd+"?claim=sub&"+query, nil)
	request.Header.Set("Authorization", "Bearer "+adminToken)
	response, err := http.DefaultClient.Do(request)
	if err != nil || response.Body.Close() != nil || response.StatusCode != http.StatusOK {
		p.Fatal(response, err)
	}
}

func TestRestoreCarriesRevocationsOverOrSaysThatTheyAreLost(t *testing.T) {
	old := filepath.Join(t.TempDir(), "data")
	p := serve(t, fault{}, old, "--families", "2")
	p.revoke("family=1&value=early")
	p.revoke("family=1&value=extended&seconds=3600")
	_, plain := admin(t, p.addresses["admin"], settings.AdminPathBackup)
	p.revoke("family=1&value=extended")
	p.revoke("family=2&value=late")
	backup, dir := written(t, "backup", string(plain)), filepath.Join(t.TempDir(), "restored")
	p.kill()

	expect(t, program.ExitDone, "revocations made after this backup are lost", "restore", backup, filepath.Join(t.TempDir(), "plain"))
	expect(t, program.ExitFailed, "is not a data directory", "restore", backup, dir, "--revocations-from", t.TempDir())
	code, stdout, stderr := command(t, "restore", backup, dir, "--revocations-from", old)
	const carried = `carried over: the revocation of sub "extended" in tenant 1, until it is undone
carried over: the revocation of sub "late" in tenant 2, until it is undone
`
	if code != program.ExitDone || !strings.HasPrefix(stdout, carried) || !strings.Contains(stdout, "access: 3 revocations") {
		t.Fatalf("exit %d: %s%s", code, stdout, stderr)
	}
	p = serve(t, fault{}, dir, "--families", "2")
	if _, listed := admin(t, p.addresses["admin"], settings.AdminPathRevocations+"?family=2"); !bytes.Contains(listed, []byte("late")) {
		t.Errorf("%s", listed)
	}
}

// The leader answers once a revocation is in the log, and a crash loses the rows that it has applied since.
func TestRestoreCarriesTheLastRevocationsOfACrashedCluster(t *testing.T) {
	issued, data, list := t.TempDir(), t.TempDir(), nodeList(t)
	names := []string{"a", "b", "c"}
	expect(t, program.ExitDone, "", append([]string{"cluster", "certs", issued}, names...)...)
	expect(t, program.ExitDone, "", "cluster", "init", filepath.Join(data, "a"))
	var nodes []*process
	for _, name := range names {
		files := certs.Files(issued, name)
		nodes = append(nodes, serve(t, fault{}, filepath.Join(data, name), list, "--node", name,
			"--cluster-tls-ca", files.CAFile, "--cluster-tls-cert", files.CertFile, "--cluster-tls-key", files.KeyFile))
	}
	var plain []byte
	nodes[0].eventually("serving", func() bool {
		status, body := admin(t, nodes[0].addresses["admin"], settings.AdminPathBackup)
		plain = body
		return status == http.StatusOK
	})
	nodes[0].revoke("family=1&value=last")
	for _, p := range nodes {
		p.kill()
	}

	backup, carrying := written(t, "backup", string(plain)), 0
	for _, name := range names {
		_, stdout, _ := command(t, "restore", backup, filepath.Join(t.TempDir(), "restored"), "--revocations-from", filepath.Join(data, name))
		carrying += strings.Count(stdout, `carried over: the revocation of sub "last"`)
	}
	if carrying < 2 {
		t.Errorf("%d directories have the revocation, want a majority", carrying)
	}
}

func TestBackupKeyRotatesThroughBothRecipients(t *testing.T) {
	p := serve(t, fault{}, filepath.Join(t.TempDir(), "data"))
	_, plain := admin(t, p.addresses["admin"], settings.AdminPathBackup)
	old, _ := age.GenerateX25519Identity()
	next, _ := age.GenerateX25519Identity()
	for _, keys := range [][]*age.X25519Identity{{old}, {old, next}, {next}} {
		var recipients []age.Recipient
		for _, key := range keys {
			recipients = append(recipients, key.Recipient())
		}
		var encrypted bytes.Buffer
		w, err := age.Encrypt(&encrypted, recipients...)
		if err == nil {
			_, err = w.Write(plain)
		}
		if err != nil || w.Close() != nil {
			t.Fatal(err)
		}
		for _, key := range []*age.X25519Identity{old, next} {
			status, want := program.ExitFailed, "encrypted for another key"
			if slices.Contains(keys, key) {
				status, want = program.ExitDone, "is intact"
			}
			expect(t, status, want, "restore", written(t, "backup", encrypted.String()), filepath.Join(t.TempDir(), "restored"),
				"--age-identity-file", written(t, "key", key.String()))
		}
	}
}
