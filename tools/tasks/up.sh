#!/bin/sh
# Builds and runs the demo, from the root of the source tree. Arguments go to fitz-up; with --build it only builds.
# FITZ_LANGUAGES=all, or a list of languages, also builds those SDKs and adds a worker in each.
set -eu
echo "building the broker, the CLI and the example shop, which takes a minute or two the first time"
commit=$(git rev-parse --short=12 HEAD 2>/dev/null || echo unknown)
GOGC=400 go build -ldflags "-w -X github.com/fitzwire/fitz/internal/version.Commit=$commit" -o bin/ \
  ./broker/cmd/fitzd ./tools/cmd/fitz ./tools/cmd/fitz-up ./sdk-templates/go/examples/shop
[ "${1:-}" != --build ] || exit 0
exec bin/fitz-up "$@"
