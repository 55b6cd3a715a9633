#!/bin/sh
# In a small QEMU host: shows where writes wait. A deadlock of a loop device has requests in flight on that device.
cat /proc/drbd
grep . /sys/block/*/inflight
grep -E '^(MemFree|Dirty|Writeback|Shmem):' /proc/meminfo
for process in /proc/[0-9]*; do
  read -r _ name state _ <"$process/stat" || continue
  case "$name $state" in
    '(drbd_'* | *' D' | '(kworker'*' R') echo "$name $state: $(sed 's/.*] //; s/+.*//; 12q' "$process/stack" | xargs)" ;;
  esac
done 2>/dev/null
dmesg | grep drbd | tail -n 60
