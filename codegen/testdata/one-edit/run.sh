#!/bin/sh
# Run by ./task sdk:one-edit in the root of the source tree, which it does not change. It applies the patches beside this file to a copy,
# generates, builds the SDKs and their drivers there, and lets the conformance suite call the new methods.
set -eu
root=$PWD
programs=$root/.task/conformance
copy=$(mktemp -d)
trap 'rm -rf "$copy"' EXIT
trap 'exit 130' INT TERM

git ls-files --cached --others --exclude-standard | while read -r name; do [ ! -e "$name" ] || echo "$name"; done |
  tar -cf - -T - | tar -xf - -C "$copy"
cd "$copy"

# The packages of others are not installed or built again. Cargo writes into its folder, so that one is copied.
mkdir .task
for folder in .task/python sdk-templates/typescript/node_modules; do
  [ ! -d "$root/$folder" ] || ln -s "$root/$folder" "$folder"
done
[ ! -d "$root/.task/rust" ] || cp -Rp "$root/.task/rust" .task/rust
export PYTHONPATH="$copy/sdk-templates/python/src"

for patch in codegen/testdata/one-edit/*.patch; do git apply --stat --apply "$patch"; done
"$programs/fitzgen" gen >/dev/null
# The test kit of Go contains the broker, which does not compile without handlers. It stays the broker of before.
cp "$root"/generated/go/dispatch/*.go generated/go/dispatch/

for package in generated/go generated/typescript generated/python generated/rust generated/dotnet; do
  methods=$(find "$package" -type f -iname 'methods.*')
  for text in 'an owner is in the line of a route' 'The owner that waits' 'waiters in front of it' 'lease.not_waiting'; do
    grep -qF "$text" "$methods" || { echo "$package: the documentation of the method lacks \"$text\"" >&2; exit 1; }
  done
  grep -hE '[Pp]osition(Async)?\(.*(string|str)' "$methods" | sed "s|^ *|$package: |"
done

"$programs/fitz-conformance" run --scenario METHOD-CALLS --traces --json run.json \
  --broker "'$programs/fitzd-test'" --broker-virtual "'$programs/fitzd-test'"
grep -qF lease.position run.json || { echo "the suite has not called the new method" >&2; exit 1; }
