#!/bin/sh
# Run by ./task sdk:one-edit in the root of the source tree, which it does not change. It edits the spec in a copy,
# generates, builds the SDKs and their drivers there, and lets the conformance suite use everything that is new.
#
# With the argument "short" it tests only the Go SDK, and only toolkit.patch, stored.patch, option.patch and the new
# domain.
set -eu
form=${1:-full}
root=$PWD
programs=$root/.task/conformance
edits=codegen/testdata/one-edit
copy=$(mktemp -d)
trap 'rm -rf "$copy"' EXIT
trap 'exit 130' INT TERM

fail() {
  echo "$1" >&2
  exit 1
}

# apply NAME FOLDERS applies a patch that may touch only the folders that match a regular expression.
apply() {
  if git apply --numstat "$edits/$1" | cut -f3 | grep -vE "^($2)(/|$)"; then
    fail "$1 may touch only $2"
  fi
  git apply --stat --apply "$edits/$1"
}

# quick runs a go command in the copy, whose packages are in no build cache and compile faster without optimization.
quick() {
  verb=$1
  shift
  go "$verb" -buildvcs=false -tags testclock -gcflags "$(go list -m)/...=-N -l" -ldflags '-s -w' "$@"
}

# check_codec tests the Go codec, as the broker uses it, on the new kinds of fields.
check_codec() {
  quick test -vet=off -short -run 'Annotate|RestrictTo' ./codegen/golang/wiretest
  quick test -vet=off -run '^TestGo(Decodes|Encodes)$' ./conformance/vectors
}

# check_stored upgrades a cluster of the unchanged broker, and follows the option and the setting of stored.patch.
check_stored() {
  mkdir internal/storedtest
  cp "$edits/stored_test.go" internal/storedtest/
  quick test -vet=off -count 1 ./internal/storedtest -old "$programs/fitzd" -new "$copy/.task/fitzd"
}

# conform SCENARIOS FLAGS... runs the golden vectors and some scenarios, each of which must have cases.
conform() {
  scenarios=$1
  shift
  "$programs/fitz-conformance" run --scenario "$scenarios" --vectors --transport tcp --traces --json run.json \
    --broker "'$copy/.task/fitzd-test'" --broker-virtual "'$copy/.task/fitzd-test'" "$@"
  for id in $(echo "$scenarios" | tr , ' '); do
    grep -qF "\"$id/" run.json || fail "the scenario $id had no case"
  done
  ! grep -qE '"verdict": ?"unsupported"' run.json || fail "a driver lacks a feature or a command"
}

git ls-files --cached --others --exclude-standard | while read -r name; do [ ! -e "$name" ] || echo "$name"; done |
  tar -cf - -T - | tar -xf - -C "$copy"
cd "$copy"
mkdir .task

if [ "$form" = full ]; then
  # The packages of others are not installed or built again. Cargo writes into its folder, so that one is copied.
  for folder in .task/python sdk-templates/typescript/node_modules; do
    [ ! -d "$root/$folder" ] || ln -s "$root/$folder" "$folder"
  done
  [ ! -d "$root/.task/rust" ] || cp -Rp "$root/.task/rust" .task/rust
  export PYTHONPATH="$copy/sdk-templates/python/src"
fi

# The index remembers the hand-written files of the SDKs.
git init --quiet
git add sdk-templates

# A domain in the spec alone, with signed and real numbers, nullable options, a long poll, a subscription and later fields; fields
# in job_options; and a domain with a handler, as a user would add it.
apply toolkit.patch spec
# A job option and a queue setting in a new data format.
apply stored.patch 'spec|broker/store/format.go'
# An option of consume. What it does is the one line in each worker that reads it. Nothing else is written by hand.
apply option.patch spec
git apply --index --unidiff-zero "$edits/workers.patch"
cp "$edits/ONE-EDIT-OPTION.yaml" conformance/scenarios/client/
"$programs/fitzgen" new domain counter
scenarios=METHOD-CALLS,METHOD-ERRORS,METHOD-LONG-POLLS,METHOD-SUBSCRIPTIONS,METHOD-CAPABILITIES
scenarios=$scenarios,METHOD-JOB-BATCHES,METHOD-JOB-COMMITS,METHOD-JOB-OUTBOX,CLIENT-IN-FLIGHT,COUNTER-SDK,COUNTER-BROKER
scenarios=$scenarios,ONE-EDIT-OPTION

if [ "$form" = short ]; then
  "$programs/fitzgen" gen >/dev/null
  quick build -o .task/ ./broker/cmd/fitzd ./broker/cmd/fitzd-test ./generated/go/fitz/cmd/fitz-driver
  check_codec
  check_stored
  conform "$scenarios" --driver "'$copy/.task/fitz-driver'"
else
  # A whole feature: an operation with two options and a paged list of structs, and an option on ENQUEUE.
  apply census.patch 'spec|broker'
  "$programs/fitzgen" gen >/dev/null
  quick build -o .task/ ./broker/cmd/fitzd ./broker/cmd/fitzd-test
  check_codec
  check_stored

  # Every kind of field, and a method in every domain, but no handlers. The Go test kit contains the broker, which would
  # not compile without them, so dispatch stays as it is.
  cp -R generated/go/dispatch .task/dispatch
  apply every-kind.patch spec
  "$programs/fitzgen" gen >/dev/null
  cp .task/dispatch/*.go generated/go/dispatch/

  for package in generated/go generated/typescript generated/python generated/rust generated/dotnet; do
    docs=$(find "$package" -type f -iname '*methods.*' -exec cat {} + | tr -d '*/\n' | tr -s ' \t' ' ')
    for text in 'the message counts of the matching queues' 'Queues with fewer ready messages are skipped. The default is 0.' \
      'The range is 1 to 10. The default is 10' 'if the queue has this many ready messages' 'queue.unauthorized'; do
      case $docs in
      *"$text"*) ;;
      *) fail "$package: the documentation of the methods lacks \"$text\"" ;;
      esac
    done
  done

  for package in generated/go/fitz generated/typescript generated/python generated/rust generated/dotnet; do
    grep -rqF 'How many handlers run beyond the concurrency.' "$package" || fail "$package does not document spare_slots"
  done

  cp "$edits/ONE-EDIT.yaml" conformance/scenarios/client/
  conform "$scenarios,ONE-EDIT"
  grep -qF kv.give_conditional run.json || fail "the suite has not called the methods of every-kind.patch"
fi
grep -qF tally.replay run.json || fail "the suite has not called the methods of toolkit.patch"

# Some generated files of the Go SDK are kept beside its source.
changed=$(git ls-files --modified --others --exclude-standard -- sdk-templates ':(exclude,attr:linguist-generated=true)')
[ -z "$changed" ] || fail "hand-written files of an SDK have changed: $changed"
