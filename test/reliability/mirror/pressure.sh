#!/bin/sh
# pressure.sh VOLUME: in a small QEMU host, writes more than its memory holds, and takes that memory away.
# Each writer adds a line to its file in /run/rounds after each round, and its errors go to /run/errors.
# shellcheck disable=SC3028 # BusyBox has RANDOM
volume=/run/v$1
limited=/sys/fs/cgroup/limited

# Each round has other bytes, so that a block that did not reach the mirror shows in the comparison.
write() { /real/xfs_io -f -c "pwrite -q -S $((RANDOM % 256)) -b 1m 0 $2" -c fsync "$1"; }

buffered() { write "$volume/buffered" 200m; }
beside() { write /data/beside 100m; }
mapped() {
  /real/xfs_io -f -c 'truncate 32m' -c 'mmap -w 0 32m' -c "mwrite -S $((RANDOM % 256)) 0 32m" -c 'msync -s 0 32m' \
    "$volume/mapped"
}
limited() { echo 0 >"$limited/cgroup.procs" && write "$volume/limited" 100m; }
small_files() {
  rm -rf "$volume/small" && mkdir "$volume/small" || return 1
  for name in $(seq 500); do echo "$RANDOM" >"$volume/small/$name" || return 1; done
  /real/xfs_io -c fsync "$volume/small" && sleep 2
}

# The OOM killer may take a round, but not the loop.
repeat() {
  while [ ! -e /run/stop ]; do
    (echo 0 >/proc/self/oom_score_adj && "$1") 2>>/run/errors && echo >>"/run/rounds/$1"
  done
}

# Lets dirty pages pile up. Then a process takes the available memory at once: up to 40 MB less, or up to 10 MB more.
# The OOM killer must be able to free it. Memory in a tmpfs would end any kernel whose disk is frozen.
take_memory() {
  while [ ! -e /run/stop ]; do
    sleep 15
    megabytes=$(($(awk '/MemAvailable/ { print int($2 / 1024) }' /proc/meminfo) + 10 - RANDOM % 50))
    # shellcheck disable=SC2216 # dd keeps its buffer until sleep ends
    (echo 1000 >/proc/self/oom_score_adj && exec dd if=/dev/zero bs=${megabytes}M count=1) | sleep 25
  done
}

mkdir -p /run/rounds "$limited"
echo 32M >"$limited/memory.max"
for writer in buffered beside mapped limited small_files; do
  : >"/run/rounds/$writer"
  repeat "$writer" &
done
take_memory
wait
touch /run/stopped
