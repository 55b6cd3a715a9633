# shellcheck shell=sh disable=SC2034,SC2153 # the parts share their variables; install.sh loads them all
# Creates the XFS storage pool of a new host, and deletes it along with the volumes.

check_storage() {
  if [ -z "$STORAGE_SIZE$STORAGE_DEVICE" ]; then return 0; fi
  if [ "$INIT" != systemd ] || [ -n "$ROOT" ] || ! runs_containers; then
    problem 'a storage pool requires a host with systemd that runs containers' 'remove --storage-size or --storage-device'
  fi
  if [ -n "$STORAGE_DEVICE" ] && [ ! -b "$STORAGE_DEVICE" ]; then
    problem "$STORAGE_DEVICE is not a block device" 'list the disks with lsblk'
  fi
}

step_storage() {
  step 'Creating the storage pool' 13
  if [ -n "$STORAGE_SIZE" ]; then set -- --size "$STORAGE_SIZE"; else set -- --device "$STORAGE_DEVICE"; fi
  find_volumes

  # Moving volumes causes downtime, which an installation never does.
  if [ -n "$(volume_sets)" ]; then
    if grep -qs '"isActive":true' "$POOL_RECORD"; then
      step_ok 'skipped: the pool is already in use'
      return 0
    fi
    fail 'this host already has volumes' "move them with: skep host storage $(setting name host) $*"
  fi

  if change "create an XFS pool for volumes ($2)"; then
    quietly skep storage-step "$@" || fail 'the pool could not be created' 'fix the cause, then run this again' "$WORK/step.log"
    set_as_cell || within 120 has_api || fail 'the agent did not restart' 'for details: journalctl -u skep'
  fi
  step_ok
}

has_pool() { [ -f "$POOL_RECORD" ] || [ -d "$POOL" ]; }

# is_part_of_pool PATH: an unmounted pool shows no volumes, so it is protected by its paths.
is_part_of_pool() {
  has_pool || return 1
  case $POOL/ in "$1"/*) return 0 ;; esac
  [ "$1" = "$POOL_RECORD" ] || [ "${1##*/}" = volume-folder ]
}

delete_pool() {
  has_pool || return 0
  pool_uuid=$(sed -n '/"device":/s/.*"uuid":"\([0-9a-f-]*\)".*/\1/p' "$POOL_RECORD" 2>/dev/null) || pool_uuid=

  for place in "$POOL/staging" "${POOL%.pool}"; do
    if ! is_mount_point "$place"; then continue; fi
    quietly umount "$place" || fail "$place is in use" 'stop the programs that use it, then run this again' "$WORK/step.log"
  done
  if [ -n "$pool_uuid" ] && pool_device=$(findfs "UUID=$pool_uuid" 2>/dev/null); then
    # The device stays busy until the last mount namespace that had it is gone.
    within 30 quietly wipefs --all "$pool_device" || note "$pool_device still has its XFS signature; to erase it: wipefs --all $pool_device"
  fi

  if [ "$INIT" = systemd ]; then systemctl disable skep-pool.service >/dev/null 2>&1 || true; fi
  rm -rf --one-file-system "$POOL" "$POOL_RECORD" "${UNIT%/*}/skep-pool.service"
  reload_units
}
