// Package encryption puts a backup inside an age file (https://age-encryption.org), which the age program opens too.
package encryption

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strings"

	"filippo.io/age"
	"filippo.io/age/armor"

	"github.com/fitzwire/fitz/internal/backup"
)

// ageHeading starts an age file that is not armored.
const ageHeading = "age-encryption.org/"

// ErrEncrypted is the error of reading an encrypted backup without a key.
var ErrEncrypted = errors.New("the backup is encrypted; name the file with its private key in --age-identity-file")

// ErrWrongKey is the error of reading an encrypted backup with keys that are not among its recipients.
var ErrWrongKey = errors.New("the backup is encrypted for another key")

// Encrypt calls write, and encrypts what it writes to w for the recipients. Without recipients it does not encrypt. If
// write fails, the last chunk is missing, so that the output cannot be taken for a complete file.
func Encrypt(w io.Writer, recipients []age.Recipient, write func(io.Writer) error) error {
	if len(recipients) == 0 {
		return write(w)
	}
	encrypted, err := age.Encrypt(w, recipients...)
	if err != nil {
		return err
	}
	if err := write(encrypted); err != nil {
		return err
	}
	return encrypted.Close()
}

// unencrypted is a backup for which keys were given, but which needs none.
type unencrypted struct{ *bufio.Reader }

// KeysUnused reports whether a reader from Decrypt was given keys and is not encrypted. Whoever names a key
// believes that the backup is protected, and should learn that it is not.
func KeysUnused(plain io.Reader) bool {
	_, is := plain.(unencrypted)
	return is
}

// Decrypt returns a reader of the backup in from, which it decrypts if it is an age file.
func Decrypt(from io.Reader, identities []age.Identity) (io.Reader, error) {
	buffered := bufio.NewReader(from)
	start, err := buffered.Peek(len(armor.Header))
	if err != nil && err != io.EOF {
		return nil, err
	}
	var encrypted io.Reader
	switch {
	case string(start) == armor.Header:
		encrypted = armor.NewReader(buffered)
	case strings.HasPrefix(string(start), ageHeading):
		encrypted = buffered
	case len(identities) > 0:
		return unencrypted{buffered}, nil
	default:
		return buffered, nil
	}
	if len(identities) == 0 {
		return nil, ErrEncrypted
	}
	decrypted, err := age.Decrypt(encrypted, identities...)
	if errors.As(err, new(*age.NoIdentityMatchError)) {
		return nil, ErrWrongKey
	}
	if err == nil {
		buffered = bufio.NewReader(decrypted)
		_, err = buffered.Peek(1) // backup.NewReader would take a corrupt first chunk for something that is no backup
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", backup.ErrDamaged, err)
	}
	return buffered, nil
}
