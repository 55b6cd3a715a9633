#!/bin/sh
# Runs a script on the Node that `npm ci` installed, regardless of the system's version.
node=$(dirname "$0")/../node_modules/.bin/node
if [ ! -x "$node" ]; then
  echo "$1 needs the packages of this checkout: run 'npm ci' first" >&2
  exit 1
fi
exec "$node" "$@"
