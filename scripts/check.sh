#!/bin/sh
# Before a commit: format, lint, types, dead code, and the tests that need no I/O.
set -eu

cd "$(dirname "$0")/.."
PATH=$PWD/node_modules/.bin:$PATH

# Types run beside the rest, because neither keeps two CPUs busy.
tsc -b &
types=$!
trap 'kill "$types" 2>/dev/null || true' EXIT

for step in format:check lint dead test:pure; do npm run -s "$step"; done
wait "$types"
