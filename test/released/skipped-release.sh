#!/bin/bash
# Checks what happens to hosts and clusters that are two releases behind.
#
#     skipped-release.sh OLDER OLD NEW        checkouts of three consecutive releases
#
# Creates a cluster with OLDER: a server, and a host with a volume. The server must refuse to jump to NEW. It is then
# upgraded twice while the host is offline. When the host returns, it must be refused with its containers and data
# untouched, and it must rejoin once it runs NEW. Finally, NEW restores OLDER's backups on a fresh host.
#
# Needs the same as check.sh. KEEP=1 keeps the logs. Last line: N passed, N failed.
# shellcheck disable=SC2034,SC2086 # the programs are looked up by name, and are commands with arguments
set -uo pipefail
[ $# = 3 ] || { sed -n '2,/^# shellcheck/{/^# shellcheck/!p}' "$0" | sed 's/^# \{0,1\}//' >&2; exit 2; }
OLDER=$(cd "$1" && pwd) && OLD=$(cd "$2" && pwd) && NEW=$(cd "$3" && pwd) || exit 2
# shellcheck source=test/released/loopback.sh
. "$(dirname "$0")/loopback.sh"

say 'building the three releases'
must program "$OLDER" "$WORK/older"
must program "$OLD" "$WORK/old"
must program "$NEW" "$WORK/new"
older="$WORK/older/node $WORK/older/skep.mjs" old="$WORK/old/node $WORK/old/skep.mjs" new="$WORK/new/node $WORK/new/skep.mjs"
version_of() { sed -n 's/^  "version": "\(.*\)",$/\1/p' "$1/package.json"; }
OLDER_VERSION=$(version_of "$OLDER") OLD_VERSION=$(version_of "$OLD")
must sh "$NEW/scripts/test-image.sh" "$IMAGE"

read -r API CLIENT PEER < <(free_ports 3)
settings() { # NAME ADDRESS MORE
  mkdir -p "$WORK/$1"
  printf '%s\n' "name: $1" "address: $2" "dataDir: $WORK/$1/data" "socket: $WORK/$1/s" "$3" \
    "ports: { api: $API, etcdClient: $CLIENT, etcdPeer: $PEER }" "cell: { backupFolders: [$WORK/backups] }" >"$WORK/$1/agent.yaml"
}
settings one 127.0.0.1 'server: true'
settings two 127.0.0.2 "join: [127.0.0.1:$API]
server: false
tokenFile: $WORK/token"
settings fresh 127.0.0.1 'server: true'
export SKEP_SERVER=$WORK/one/s

# says TEXT COMMAND...: its output contains TEXT, whatever its status and line breaks.
says() { local text=$1 said; shift; said=$("$@" 2>&1); echo "$said"; [[ $(tr -s ' \n' ' ' <<<"$said") == *"$text"* ]]; }
lacks() { ! says "$@"; }
is_up() { $1 hosts -o name | grep -qx "$2"; } # PROGRAM HOST
is_down() { is_up "$1" one && ! is_up "$1" "$2"; }
has_exited() { ! kill -0 "${PID[$1]}"; }
same_containers() { containers | diff "$WORK/containers" -; }
volume_files() { (cd "$WORK/two/data/volumes" && find . -type f -exec sha256sum {} + | sort); }
same_volume_files() { volume_files | diff "$WORK/volume-files" -; }

say "founding a cluster with $OLDER_VERSION"
start one older
must until_ok 90 is_up "$older" one
CLUSTER=$(grep -o '"clusterId": *"[^"]*' "$WORK/one/data/cluster.json" | sed 's/.*"//')
$older token create --role cell >"$WORK/token" 2>/dev/null
start two older
must until_ok 90 is_up "$older" two

echo five words that nobody guesses >"$WORK/passphrase"
must $older backup passphrase --passphrase-file "$WORK/passphrase"
must $older secret set word < <(printf sesame)
must $older volume create data --host two
must $older run db "$IMAGE" -m 16 --stop-grace 1s --secret word --volume data:/data -- sleep 100000
must $older exec db/0 -- sh -c 'echo backed-up >/data/row'
must $older volume backup data --to "$WORK/backups/data"
must $older volume backup data
must $older backup save "$WORK/saved.backup"
must $older exec db/0 -- sh -c 'echo latest >/data/row'
containers >"$WORK/containers"
must test -s "$WORK/containers"

say 'trying to skip a release'
skip_refusal="a cluster cannot skip a release"
stop two; start two new
expect 'an upgraded host does not start in the old cluster' until_ok 60 has_exited two
expect '... and says why' says "$skip_refusal" cat "$WORK/two/agent.log"
stop two
volume_files >"$WORK/volume-files"
stop one; start one new
expect 'the server does not start two releases ahead' until_ok 60 has_exited one
expect '... and says why' says "$skip_refusal" cat "$WORK/one/agent.log"
expect '... and which release comes first' says "to ${OLD_VERSION%.*}" cat "$WORK/one/agent.log"
expect 'the containers are untouched' same_containers

say 'upgrading the server twice while the host is offline'
stop one; start one old
must until_ok 90 is_up "$old" one
must until_ok 180 is_down "$old" two
stop one; start one new
must until_ok 90 is_up "$new" one

say "the host returns with $OLDER_VERSION"
start two older
refusal="host two runs Skep $OLDER_VERSION, but this cluster requires ${OLD_VERSION%.*} or later"
expect "the host's log says why it is refused" until_ok 60 grep -qF "$refusal" "$WORK/two/agent.log"
expect '... and what to do' grep -qF 'release file on that host' "$WORK/two/agent.log"
expect 'skep status says why' until_ok 60 says "$refusal" $new status
expect '... and what to do' says 'release file on that host' $new status
sleep 45 # Longer than the host's lease, and than its wait before it removes unassigned containers.
expect 'the host is still refused' says "$refusal" $new status
expect '... and is not taken for powered off' lacks 'power it on' $new status
expect 'its agent keeps running' kill -0 "${PID[two]}"
expect 'its containers are untouched' same_containers
expect 'its volume is untouched' same_volume_files
$new status >"$WORK/refused.txt" 2>&1 # for reading with KEEP=1

say 'the host is upgraded'
stop two; start two new
expect 'it rejoins' until_ok 90 is_up "$new" two
expect '... with its data' until_ok 90 says latest $new exec db/0 -- cat /data/row
expect '... and its secret' says sesame $new exec db/0 -- cat /run/secrets/word
expect '... in the same container' same_containers
expect 'skep status drops the problem' until_ok 30 lacks "$refusal" $new status

say "restoring the backups of $OLDER_VERSION on a fresh host"
stop two; stop one
docker ps -aq --filter "label=skep.cluster=$CLUSTER" | xargs -r docker rm -f >/dev/null
rm -rf "$WORK/two/data"
export SKEP_SERVER=$WORK/fresh/s
must $new backup restore "$WORK/saved.backup" --config "$WORK/fresh/agent.yaml" --passphrase-file "$WORK/passphrase" --yes
start fresh new
must until_ok 90 is_up "$new" fresh
expect 'the volume is restored' until_ok 90 $new volume restore data --host fresh --yes
# The service first waits for the hosts in the backup to reconnect.
expect '... with its data' until_ok 240 says backed-up $new exec db/0 -- cat /data/row
expect '... and the secret' says sesame $new exec db/0 -- cat /run/secrets/word
say 'done'
