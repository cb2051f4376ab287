package engine

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"strconv"
)

// lengthDigits is the size of the decimal length with which a padded body ends.
const lengthDigits = 8

// pad returns size bytes: the body, filler and the body's length. The filler depends on the body,
// so equal bodies stay equal and no block of one fits another. It is ASCII, because method.call
// takes bytes as a string.
func pad(body string, size int) string {
	noise := make([]byte, size*3/4)
	_, _ = rand.NewChaCha8(sha256.Sum256([]byte(body))).Read(noise) // it never fails
	filler := base64.RawStdEncoding.EncodeToString(noise)[:size-len(body)-lengthDigits]
	return fmt.Sprintf("%s%s%0*d", body, filler, lengthDigits, len(body))
}

// unpad returns the body that pad was given, and an error if any byte differs from its result.
func unpad(padded string, size int) (string, error) {
	if len(padded) != size {
		return "", fmt.Errorf("it has %d bytes instead of %d", len(padded), size)
	}
	end := size - lengthDigits
	length, err := strconv.ParseUint(padded[end:], 10, 31)
	if err != nil || int(length) > end {
		return "", fmt.Errorf("it ends with %q instead of its length", padded[end:])
	}
	body := padded[:length]
	if want := pad(body, size); padded != want {
		at := 0
		for padded[at] == want[at] {
			at++
		}
		return "", fmt.Errorf("its padding differs from byte %d", at)
	}
	return body, nil
}
