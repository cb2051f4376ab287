//go:build !linux && !darwin && !freebsd

package transport

import "errors"

// HasCredentials reports whether this platform tells who is at the other end of a Unix socket.
const HasCredentials = false

func socketCredentials(uintptr) (Credentials, error) { return Credentials{}, errors.ErrUnsupported }
