#!/usr/bin/env bash
# Verifies the models of the cluster with Spin, and checks that each one fails without any one of its rules.
# `check.sh MODEL [-DNO_RULE]` checks one variant. The complete log model takes minutes and gigabytes of memory.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)

for program in spin gcc; do
  if ! command -v "$program" >/dev/null; then
    echo "left out: the models of the cluster: $program not found"
    if [ "${CI:-}" = true ]; then exit 1; fi
    exit 0
  fi
done

work=$(mktemp -d)
trap 'rm -r "$work"' EXIT
cd "$work"

# check MODEL [FLAG...] expects a violated assertion if a flag removes a rule, and otherwise a complete search without one.
check() {
  spin "${@:2}" -a "$here/$1.pml"
  gcc -O1 -w -DSAFETY -DNOREDUCE -DMEMLIM=6000 -o pan pan.c
  ./pan -E -m1000000 -w24 -n >out || true # the verdict is in the output
  if [[ "$*" == *-DNO_* ]]; then
    grep -q '^pan:.*assertion violated' out && echo "ok: $* fails" && return
    echo "FAILED: $* violates no assertion"
  else
    grep -q 'errors: 0' out && ! grep -qE 'too small|not completed|MEMLIM|out of memory' out && echo "ok: $* holds" && return
    echo "FAILED: $* has an error, or its search is incomplete"
  fi
  cat out
  exit 1
}

# variants MODEL prints a flag for each rule that the model can leave out.
variants() { grep -oE '^#ifn?def NO_[A-Z_]+' "$here/$1.pml" | sed 's/.* /-D/' | sort -u; }

if [ $# -gt 0 ]; then
  check "$@"
  exit
fi
check lease
for flag in $(variants lease); do check lease "$flag"; done
for flag in $(variants log); do check log -DLEN=4 "$flag"; done # a lifetime that outlives its term needs four entries to show
check log -DLEN=4
