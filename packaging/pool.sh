#!/bin/sh
# Formats, mounts and grows an XFS storage pool. It works without Skep.
#
#   pool.sh format FILE BYTES UUID
#   pool.sh mount FILE|UUID=... DIRECTORY
#   pool.sh grow DIRECTORY [FILE BYTES]
set -eu

# Direct I/O avoids caching every page twice. Detaching a mounted device takes effect when it is unmounted.
attach() { # FILE
  # For a missing file, losetup would reuse any device that was attached under the same path.
  if [ ! -f "$1" ]; then
    echo "$1 is missing" >&2
    exit 1
  fi

  device=$(losetup --find --show --nooverlap --direct-io=on "$1")
  trap 'losetup --detach "$device"' EXIT

  # Otherwise fstrim releases the file's reserved space, and writes fail once the outer disk is full.
  echo 0 >"/sys/block/${device#/dev/}/queue/discard_max_bytes"
}

allocate() { # FILE BYTES
  fallocate --length "$2" "$1"
  sync "$1" "${1%/*}"
}

format_pool() { # FILE BYTES UUID
  allocate "$1" "$2"
  attach "$1"
  if [ "$(cat "/sys/block/${device#/dev/}/loop/dio")" != 1 ]; then
    echo "the file system of $1 does not support direct I/O" >&2
    exit 1
  fi

  mkfs.xfs -q -K -m "reflink=1,uuid=$3" "$device"
  # Zeroing the log can punch a hole in the file.
  allocate "$1" "$2"
}

mount_pool() { # SOURCE DIRECTORY
  [ -d "$2" ] || mkdir -m 700 "$2"

  case $1 in
    UUID=*)
      # A disk can appear late during boot.
      for _ in $(seq 30); do
        if findfs "$1" >/dev/null 2>&1; then break; fi
        sleep 1
      done
      device=$1
      ;;
    *) attach "$1" ;;
  esac
  mount -t xfs -o noatime,nodiscard "$device" "$2"
}

grow_pool() { # DIRECTORY [FILE BYTES]
  if [ -n "$2" ]; then
    allocate "$2" "$3"
    losetup --set-capacity "$(findmnt --noheadings --first-only --output SOURCE --mountpoint "$1")"
  fi

  # After a crash, Linux 6.1 cannot replay a log that both adds space and uses it. Freezing empties the log, and
  # doing so beforehand too keeps that window short.
  sync --file-system "$1"
  trap '' HUP INT TERM
  empty_log "$1"
  xfs_growfs -d "$1" >/dev/null
  empty_log "$1"
}

empty_log() { xfs_io -x -r -c freeze -c thaw "$1"; }

umask 077
case ${1:-} in
  format) format_pool "$2" "$3" "$4" ;;
  mount) mount_pool "$2" "$3" ;;
  grow) grow_pool "$2" "${3:-}" "${4:-}" ;;
  *)
    sed -n 's/^#   //p' "$0" >&2
    exit 2
    ;;
esac
