# shellcheck shell=sh
# The one mode in which tasks, tests and benchmarks build Go code. It is that of a release: no cgo, no paths and no debug
# information. Every clone and every copy that a test makes therefore shares Go's build cache.
# Source this file to get the same mode for go commands in your own shell.
case " ${GOFLAGS:-} " in
*" -gcflags=all=-dwarf=false "*) ;;
*) GOFLAGS="-trimpath -gcflags=all=-dwarf=false -ldflags=-w $(go env GOFLAGS)" ;;
esac
CGO_ENABLED=0
export CGO_ENABLED GOFLAGS
