#!/bin/sh
# make.sh COMMIT: lets that release found a cluster on loopback, and saves its store here as COMMIT.skep-backup.
# The keys in the file belong to that cluster, which ends with this script. It needs etcd on the PATH.
set -eu
here=$(cd "$(dirname "$0")" && pwd) top=$(git rev-parse --show-toplevel) work=$(mktemp -d)
trap 'kill ${agent:-} $(sed -n "s/.*\"pid\": *\([0-9]*\).*/\1/p" "$work/data/etcd/etcd.pid.json") 2>/dev/null; wait; sleep 2; rm -rf "$work"' EXIT
git -C "$top" archive "$1" | tar -xC "$work"
(cd "$work" && npm ci --no-audit --silent)
cat >"$work/agent.yaml" <<END
name: old
address: 127.0.0.1
server: true
dataDir: $work/data
socket: $work/skep.sock
ports: { api: 17400, etcdClient: 17401, etcdPeer: 17402 }
cell: { enabled: false }
END
"$work/bin/skep" agent --config "$work/agent.yaml" >"$work/agent.log" 2>&1 &
agent=$!
skep() { SKEP_SERVER=$work/skep.sock HOME=$work "$work/bin/skep" "$@"; }
tries=0
until skep user add ann --role admin --file "$work/ann.json" 2>"$work/said"; do
  [ $((tries += 1)) -lt 30 ] || { cat "$work/said" "$work/agent.log" >&2; exit 1; }
  sleep 2
done
skep run web nginx:1.27 --detach
# The first release has none of these.
if [ "$1" != 2c18f6e ]; then
  echo five words that nobody guesses >"$work/passphrase"
  skep backup passphrase --passphrase-file "$work/passphrase"
  printf sesame | skep secret set word
  skep run db postgres:17 --secret word --volume data:/var/lib/postgresql/data --expose 5432 --detach
fi
rm -f "$here/$1.skep-backup"
skep backup save "$here/$1.skep-backup"
chmod 644 "$here/$1.skep-backup"
