//go:build unix && !(linux && (amd64 || arm64) && !race)

package transport

import "syscall"

var receive, send = syscall.Read, syscall.Write
