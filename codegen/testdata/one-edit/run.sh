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

edits=codegen/testdata/one-edit

# The first patch is a whole feature: an operation with two options and a paged list of structs, and an option on ENQUEUE.
if git apply --numstat "$edits/census.patch" | cut -f3 | grep -vE '^(spec|broker)/'; then
  echo "census.patch may touch only spec/ and broker/" >&2
  exit 1
fi
git apply --stat --apply "$edits/census.patch"
"$programs/fitzgen" gen >/dev/null
go build -tags testclock -o .task/fitzd-test ./broker/cmd/fitzd-test

# The second one adds every kind of field, and a method to every domain, but no handlers. The Go test kit contains the
# broker, which would not compile without them, so dispatch stays as it is.
cp -R generated/go/dispatch .task/dispatch
git apply --stat --apply "$edits/every-kind.patch"
"$programs/fitzgen" gen >/dev/null
cp .task/dispatch/*.go generated/go/dispatch/

for package in generated/go generated/typescript generated/python generated/rust generated/dotnet; do
  docs=$(find "$package" -type f -iname '*methods.*' -exec cat {} + | tr -d '*/\n' | tr -s ' \t' ' ')
  for text in 'the message counts of the matching queues' 'Queues with fewer ready messages are skipped. The default is 0.' \
    'The range is 1 to 10. The default is 10' 'if the queue has this many ready messages' 'queue.unauthorized'; do
    case $docs in
    *"$text"*) ;;
    *) echo "$package: the documentation of the methods lacks \"$text\"" >&2 && exit 1 ;;
    esac
  done
done

cp "$edits/ONE-EDIT.yaml" conformance/scenarios/client/
"$programs/fitz-conformance" run --scenario METHOD-CALLS,ONE-EDIT --transport tcp --traces --json run.json \
  --broker "'$copy/.task/fitzd-test'" --broker-virtual "'$copy/.task/fitzd-test'"
grep -qF kv.give_conditional run.json || { echo "the suite has not called the new methods" >&2; exit 1; }
