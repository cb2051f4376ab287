package encryption

import (
	"bytes"
	"errors"
	"fmt"

	"filippo.io/age"

	"github.com/fitzwire/fitz/internal/input"
)

// keyFileMax is the size limit of a file of keys.
const keyFileMax = 1 << 20

// ParseRecipients returns the public keys in text, one a line. Its error quotes nothing, because text could be a
// private key.
func ParseRecipients(text []byte) ([]age.Recipient, error) {
	if bytes.Contains(text, []byte("AGE-SECRET-KEY-")) {
		return nil, errors.New("this is a private key; age-keygen -y prints its public key")
	}
	//lint:ignore SA1019 Operators have X25519 keys, which the successor rejects. This one accepts post-quantum keys too.
	recipients, err := age.ParseRecipients(bytes.NewReader(trimLines(text)))
	if err != nil {
		return nil, errors.New("want public keys of age, which start with age1, one a line; a mistyped key fails its checksum")
	}
	return recipients, nil
}

// ReadRecipients returns the public keys in a file.
func ReadRecipients(path string) ([]age.Recipient, error) {
	text, err := input.ReadText(path, keyFileMax)
	if err != nil {
		return nil, err
	}
	recipients, err := ParseRecipients(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return recipients, nil
}

// ReadIdentities returns the private keys in a file, as age-keygen writes it. Its error quotes nothing of the file.
func ReadIdentities(path string) ([]age.Identity, error) {
	text, err := input.ReadText(path, keyFileMax)
	if err != nil {
		return nil, err
	}
	identities, err := age.ParseIdentities(bytes.NewReader(trimLines(text)))
	if err != nil {
		return nil, fmt.Errorf("%s: want private keys of age, which start with AGE-SECRET-KEY-, one a line", path)
	}
	return identities, nil
}

// trimLines removes the white space that copying may have added around keys.
func trimLines(text []byte) []byte {
	var trimmed []byte
	for line := range bytes.Lines(text) {
		trimmed = append(append(trimmed, bytes.TrimSpace(line)...), '\n')
	}
	return trimmed
}
