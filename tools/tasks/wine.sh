#!/bin/sh
# Runs Windows programs under Wine, in this clone's own prefix (.task/wine), which the first call creates.
#
#   wine.sh PROGRAM.exe [ARGUMENT...]   runs a program
#   wine.sh --with go test ./PACKAGE    runs a command whose go builds for Windows, and runs tests under Wine
#   wine.sh --build PACKAGE...          builds the programs that testtool.Build returns under Wine, which has no Go
#   wine.sh --check                     says what is missing, and exits with 1 if anything is
#   wine.sh --stop                      ends every process of the prefix; an idle Wine also exits after 30 s
set -eu
root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
programs=$root/.task/programs/windows
export WINEPREFIX="$root/.task/wine" WINEDEBUG="${WINEDEBUG:--all}" LC_ALL=C.UTF-8
export WINEDLLOVERRIDES='mscoree,mshtml,winemenubuilder.exe,winedbg.exe=' # no installers, menu entries or dialogs
unset DISPLAY WAYLAND_DISPLAY

check() {
  for program in wine wineserver flock x86_64-w64-mingw32-as x86_64-w64-mingw32-ld; do
    if ! command -v "$program" >/dev/null; then
      echo "left out: the Windows tests: $program not found (Debian: wine wine64 binutils-mingw-w64-x86-64)"
      return 1
    fi
  done
}

# Go's runtime needs ProcessPrng, which Wine 8 lacks. This DLL forwards it to the older function with the same effect.
add_prng() (
  cd "$WINEPREFIX"
  printf 'LIBRARY bcryptprimitives.dll\nEXPORTS\nProcessPrng = advapi32.SystemFunction036\n' >prng.def
  x86_64-w64-mingw32-as -o empty.o </dev/null
  x86_64-w64-mingw32-ld --shared -e 0 -o drive_c/windows/system32/bcryptprimitives.dll empty.o prng.def
)

# Starts Wine's server and services, unless they run. Started by a program, they would keep its output open.
boot() {
  if wineserver -p30; then wine wineboot || return; fi
  [ -e "$WINEPREFIX/complete" ] && return
  wine winecfg -v win10 || return # the oldest that Go supports
  [ -e "$WINEPREFIX/drive_c/windows/system32/bcryptprimitives.dll" ] || add_prng || return
  touch "$WINEPREFIX/complete"
}

# Makes go build for Wine. Wine 8 rejects the call that os.RemoveAll tries first, with an error that Go does not expect.
# An overlay adds a file to each program and test, which selects Go's own fallback for older Windows versions.
for_wine() {
  export GOOS=windows GOARCH=amd64
  overlay=$root/.task/wine-overlay
  mkdir -p "$overlay"
  go list -C "$root" -find -f '{{.Name}} {{.Dir}}' ./... | {
    printf '{"Replace": {'
    separator=
    while read -r name dir; do
      [ -e "$overlay/$name.go" ] || printf '%s\n' "package $name" 'import _ "unsafe"' \
        '//go:linkname wineFallback internal/syscall/windows.TestDeleteatFallback' \
        'var wineFallback bool' 'func init() { wineFallback = true }' >"$overlay/$name.go"
      if [ "$name" = main ]; then file=wine_overlay.go; else file=wine_overlay_test.go; fi
      printf '%s"%s": "%s"' "$separator" "$dir/$file" "$overlay/$name.go"
      separator=,
    done
    printf '}}\n'
  } >"$overlay/$$.json"
  mv "$overlay/$$.json" "$overlay/overlay.json"
  GOFLAGS=$(printf "%s '%s' '%s' '%s'" "$(go env GOFLAGS)" "-overlay=$overlay/overlay.json" \
    '-ldflags=-w -checklinkname=0' "-exec=\"$root/tools/tasks/wine.sh\"")
  export GOFLAGS
}

case ${1:---check} in
--check) check ;;
--with)
  shift
  for_wine
  exec "$@"
  ;;
--build)
  shift
  for_wine
  mkdir -p "$programs"
  exec go build -C "$root" -buildvcs=false -tags=testclock -o "$programs/" "$@"
  ;;
--stop) if [ -d "$WINEPREFIX" ] && wineserver -k; then wineserver -w; fi ;;
*)
  check >&2
  mkdir -p "$WINEPREFIX"
  if ! (flock 9 && boot 9>&-) 9>"$WINEPREFIX/lock" </dev/null >>"$WINEPREFIX/boot.log" 2>&1; then
    echo "wine.sh: Wine did not start; see $WINEPREFIX/boot.log" >&2
    exit 1
  fi
  export FITZ_TEST_PROGRAMS="Z:$programs"
  # Debian's Wine has no preloader to reserve the page at 0x7ffe0000, which every Windows process needs. Linux puts the
  # heap at a random address in a range that includes it, so one start in thousands would fail.
  if setarch -R true 2>/dev/null; then exec setarch -R wine "$@"; fi
  echo 'wine.sh: setarch -R failed, so a process may rarely fail to start with "Internal error"' >&2
  exec wine "$@"
  ;;
esac
