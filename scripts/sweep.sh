#!/bin/sh
# Cleans up after a test or benchmark run: processes whose TMPDIR is FOLDER (even in other sessions), their rig hosts
# and containers, mounts under the directory, and the directory itself.
#
#     sh scripts/sweep.sh FOLDER [wait]
#
# With `wait` it begins when standard input ends. The run holds the other end of that pipe for as long as it lives.
set -u
folder=${1:?usage: sweep.sh FOLDER [wait]}
if [ "${2:-}" = wait ]; then cat >/dev/null; fi

# etcd has no TMPDIR, so match its data directory. The brackets keep grep from matching itself.
strays() {
  {
    grep -lzxF "TMPDIR=$folder" /proc/[0-9]*/environ
    grep -lzx -e "--data-dir[=]$folder/.*" /proc/[0-9]*/cmdline
  } 2>/dev/null | cut -d / -f 3
}

# end_strays SIGNAL: signals all leftover processes, then waits up to a second for them to exit.
end_strays() {
  # shellcheck disable=SC2046 # a list of numbers
  kill -s "$1" $(strays) 2>/dev/null || true
  for _ in 1 2 3 4 5 6 7 8 9 10; do
    if [ -z "$(strays)" ]; then return 0; fi
    sleep 0.1
  done
  return 1
}
# Repeat, to catch processes that start in the meantime.
end_strays TERM || end_strays KILL || end_strays KILL || end_strays KILL

for made_by in /var/tmp/skep-rig/*/run; do
  [ "$(cat "$made_by" 2>/dev/null)" = "$folder" ] || continue
  rig=$(dirname "$made_by")
  RIG=$(basename "$rig") RIG_DIR=$rig bash "$(dirname "$0")/../test/rig/rig.sh" down >/dev/null 2>&1
done

find "$folder" -name cluster.json -exec sed -n 's/.*"clusterId": *"\([^"]*\)".*/\1/p' {} + 2>/dev/null | sort -u |
  while read -r id; do
    timeout 60 docker ps -aq --filter "label=skep.cluster=$id" 2>/dev/null </dev/null
  done | xargs -r timeout 60 docker rm -f -v >/dev/null 2>&1

awk -v under="$folder/" 'index($5, under) == 1 { print $5 }' /proc/self/mountinfo | sort -r |
  while IFS= read -r mount; do umount -l "$mount" 2>/dev/null; done
rm -rf "$folder"
