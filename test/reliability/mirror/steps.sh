#!/bin/sh
# steps.sh STEP VOLUME: what an agent does with DRBD, by hand, in a small QEMU host. A volume is named by its minor.
minor=${2:-${DRBD_RESOURCE#v}}
resource=v$minor
mount_point=/run/$resource
cgroup=/sys/fs/cgroup/$resource

set_up_loops() {
  /real/losetup --direct-io=on "/dev/loop$((minor * 2))" "/data/$resource.image" &&
    /real/losetup --direct-io=on "/dev/loop$((minor * 2 + 1))" "/data/$resource.meta"
}

# No flush reaches the files, so each write to them must be synchronous.
create() {
  fallocate -l 768M "/data/$resource.image" && fallocate -l 64M "/data/$resource.meta" &&
    /real/chattr +S "/data/$resource.image" "/data/$resource.meta" && sync &&
    set_up_loops && drbdadm -- --force create-md "$resource" && drbdadm up "$resource"
}

# Both images read as zeros, so DRBD need not send them.
format() {
  drbdadm -- --clear-bitmap new-current-uuid "$resource/0" && drbdadm primary "$resource" &&
    /real/mkfs.xfs -qK "/dev/drbd$minor" && mount_volume && /real/cp -a /empty-database "$mount_point/database" &&
    sync && unmount_volume
}

attach() {
  set_up_loops && drbdsetup new-resource "$resource" && drbdsetup new-minor "$resource" "$minor" 0 &&
    drbdadm attach "$resource"
}

# DRBD loses an empty flush that is on its way when the disk freezes. A device above it that claims to have no cache
# keeps all flushes away.
mount_volume() {
  echo "0 $(cat "/sys/block/drbd$minor/size") linear /dev/drbd$minor 0" | dmsetup create --noudevsync "$resource" || return 1
  upper=$(ls "/sys/block/drbd$minor/holders")
  echo 'write through' >"/sys/block/$upper/queue/write_cache" &&
    mkdir -p "$mount_point" && mount -t xfs "/dev/$upper" "$mount_point"
}

unmount_volume() {
  umount "$mount_point"
  rmdir "$mount_point"
  dmsetup remove --noudevsync "$resource"
}

serve() {
  drbdadm primary "$resource" && mount_volume && mkdir -p "$cgroup" || return 1
  rm -f "$mount_point/database/postmaster.pid"
  (
    echo 0 >"$cgroup/cgroup.procs"
    exec /real/setpriv --reuid 65534 --regid 65534 --clear-groups \
      /real/postgres -D "$mount_point/database" -p $((5432 + minor))
  ) >>/tmp/postgres.log 2>&1 &
}

disconnect() { grep -q "$minor: cs:StandAlone" /proc/drbd || drbdadm -- --force disconnect "$resource"; }
connect() { drbdadm connect "$resource"; }
discard() { drbdadm -- --discard-my-data connect "$resource"; }

# The thaw reports the frozen writes as done. So the writers get their SIGKILL before it.
give_up() {
  echo 1 >"$cgroup/cgroup.kill"
  disconnect
  drbdadm resume-io "$resource"
  for _ in $(seq 300); do
    if grep -q 'populated 0' "$cgroup/cgroup.events"; then break; fi
    sleep 0.1
  done
  unmount_volume
  drbdadm secondary "$resource" && drbdadm outdate "$resource"
}

# The wrong order, which loses rows. It shows that the ledger notices a loss.
thaw_first() {
  disconnect
  drbdadm resume-io "$resource"
  sleep 5
  give_up
}

# DRBD's handler. Status 4 lets the writes continue, and any other leaves them frozen.
fence() {
  for _ in $(seq 500); do
    case $(echo "$minor $(hostname)" | timeout 20 nc -w 3 "$(cat /run/store)" 7400) in
      yes) exit 4 ;;
      no) exit 1 ;;
    esac
    sleep 1
  done
  exit 1
}

"$1"
