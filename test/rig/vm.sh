#!/bin/bash
# One Debian host with Debian's own kernel, in QEMU with software emulation. It shows what hosts made of namespaces
# cannot: cgroup v2 under systemd, AppArmor, systemd-networkd, and a power cut that loses the page cache. It has Docker
# and all packages that install.sh wants, but no Skep. README.md beside this file has the pitfalls.
#
#   vm.sh check              can it run here? says what is missing
#   vm.sh build              make the base image, once, from the Debian archive that this machine's apt uses
#   vm.sh up                 a new host at 10.79.0.11, with an empty second disk /dev/vdb; waits for its sshd
#   vm.sh exec COMMAND...    in the host, as root; for a pipeline: exec sh -c '...'
#   vm.sh put FILE PATH      copy a file into the host, with its mode, and sync it
#   vm.sh net COMMAND...     a program of this machine as the host's neighbour, at 10.79.0.1
#   vm.sh kill               power cut: what the host has not written to its disks is lost
#   vm.sh start              power on, with the same disks
#   vm.sh down               remove the host and its network; the base image stays
#
# Environment: RIG (name), VM_SUITE (bookworm, or trixie), VM_HOME (/var/tmp/skep-vm, for the base image and the disks).
# VM_PROFILE=databases makes a host with 1 GB of memory, and with MariaDB and Python instead of Docker.
set -euo pipefail

: "${RIG:=vm}" "${VM_SUITE:=bookworm}" "${VM_HOME:=/var/tmp/skep-vm}" "${VM_PROFILE:=}"
base=$VM_HOME/base-$VM_SUITE${VM_PROFILE:+-$VM_PROFILE}
state=$VM_HOME/host-$RIG
netns=skep-vm-$RIG
address=10.79.0.11
neighbour=10.79.0.1
PATH=$PATH:/usr/sbin:/sbin

system_packages='systemd-sysv udev dbus kmod linux-image-amd64 initramfs-tools zstd openssh-server
  e2fsprogs xfsprogs procps iproute2 netbase ca-certificates openssl curl'
# What install.sh would fetch. dpkg is far too slow in an emulator.
profile_packages='docker.io iptables nftables dnsmasq-base conntrack haproxy keepalived rsync restic busybox-static
  wireguard-tools apparmor'
# Since Debian 13, Docker's client is a separate package.
[ "$VM_SUITE" = bookworm ] || profile_packages+=' docker-cli'
memory_mb=2048
if [ "$VM_PROFILE" = databases ]; then profile_packages='mariadb-server-core python3-pymysql' memory_mb=1024; fi

note() { echo "vm: $*" >&2; }
die() {
  note "$*"
  exit 1
}
in_net() { nsenter --net="/run/netns/$netns" "$@"; }

check() {
  local one missing=
  [ "$(id -u)" = 0 ] || die 'only root can make this host'
  [ "$(uname -m)" = x86_64 ] || die 'the base image can be made only on x86_64'
  for one in qemu-system-x86_64:qemu-system-x86 debootstrap:debootstrap mkfs.ext4:e2fsprogs ssh:openssh-client ip:iproute2; do
    command -v "${one%:*}" >/dev/null || missing="$missing ${one#*:}"
  done
  [ -z "$missing" ] || die "programs are missing: apt-get install$missing"
}

# --- the base image ------------------------------------------------------------------------------------------

# In namespaces of its own, so that no mount or process outlives the command.
in_tree() {
  unshare --mount --pid --fork --mount-proc="$base/tree/proc" \
    env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root DEBIAN_FRONTEND=noninteractive chroot "$base/tree" "$@"
}

install_packages() { # ARCHIVE
  local tree=$base/tree
  unshare --mount debootstrap --variant=minbase "$VM_SUITE" "$tree" "$1"
  printf '#!/bin/sh\nexit 101\n' >"$tree/usr/sbin/policy-rc.d"
  chmod 755 "$tree/usr/sbin/policy-rc.d"
  # A small initrd. All other modules are loaded when something asks for them, as on real hosts.
  mkdir -p "$tree/etc/initramfs-tools/conf.d"
  printf 'MODULES=list\nBUSYBOX=n\nRESUME=none\nFSTYPE=ext4\n' >"$tree/etc/initramfs-tools/conf.d/rig"
  echo '/dev/vda / ext4 errors=remount-ro 0 1' >"$tree/etc/fstab"
  in_tree apt-get update
  # shellcheck disable=SC2086 # lists of words
  in_tree apt-get -y --no-install-recommends -o Dpkg::Options::=--force-unsafe-io install $system_packages $profile_packages
  in_tree apt-get clean
  printf '%s\n' virtio_pci virtio_blk ext4 crc32c_generic >>"$tree/etc/initramfs-tools/modules"
  in_tree update-initramfs -u
  rm "$tree/usr/sbin/policy-rc.d"
}

configure_tree() {
  local tree=$base/tree
  in_tree systemctl enable systemd-networkd
  [ "$VM_PROFILE" = databases ] || in_tree systemctl disable haproxy keepalived
  in_tree systemctl disable apt-daily.timer apt-daily-upgrade.timer e2scrub_all.timer e2scrub_reap fstrim.timer
  ssh-keygen -q -t ed25519 -N '' -C skep-vm -f "$base/key"
  install -D -m 600 "$base/key.pub" "$tree/root/.ssh/authorized_keys"
  # The default key exchange takes seconds in an emulator.
  printf 'UsePAM no\nKexAlgorithms curve25519-sha256\n' >"$tree/etc/ssh/sshd_config.d/rig.conf"
  mkdir -p "$tree/var/log/journal"
  : >"$tree/etc/machine-id"
  rm -f "$tree/var/lib/dbus/machine-id"
}

# A second build waits for the first. In a subshell, so that QEMU does not inherit the lock.
build() (
  check
  umask 022
  mkdir -p "$VM_HOME"
  exec 9>"$base.lock"
  flock -w 3600 9 || die "another build of $base has not ended after an hour"
  [ ! -e "$base/disk" ] || return 0
  # shellcheck disable=SC2016 # for apt to expand
  archive=$(apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' 'Label: Debian' | sed -n 1p)
  [ -n "$archive" ] || die "this machine's apt knows no Debian archive: run apt-get update"
  rm -rf --one-file-system "$base"
  mkdir -p "$base"
  note "building Debian $VM_SUITE; the log is $base/build.log"
  exec 4>&2
  trap 'tail -n 5 "$base/build.log" >&4' EXIT
  {
    install_packages "$archive"
    configure_tree
  } >"$base/build.log" 2>&1 </dev/null
  trap - EXIT
  cp -L "$base/tree/vmlinuz" "$base/tree/initrd.img" "$base/"
  truncate -s 12G "$base/disk.new"
  mkfs.ext4 -q -E lazy_itable_init=0,lazy_journal_init=0 -d "$base/tree" "$base/disk.new"
  rm -rf --one-file-system "$base/tree"
  mv "$base/disk.new" "$base/disk"
  note "built in $SECONDS s"
)

# --- the host ------------------------------------------------------------------------------------------------

# Prints nothing, and fails, unless that process is still the QEMU of this host.
qemu_pid() {
  local pid
  pid=$(cat "$state/pid" 2>/dev/null) && grep -qsF "$state/disk" "/proc/$pid/cmdline" && echo "$pid"
}

# Nothing is added to this machine's own network, and no route leads out.
make_network() {
  ip netns add "$netns"
  ip -n "$netns" link set lo up
  in_net ip tuntap add cable mode tap
  ip -n "$netns" address add "$neighbour/24" dev cable
  ip -n "$netns" link set cable up
}

make_disks() (
  mkdir -p "$state/etc"
  cp --reflink=auto --sparse=always "$base/disk" "$state/disk"
  truncate -s 12G "$state/spare"
  cd "$state/etc"
  echo v1 >hostname
  printf '127.0.0.1 localhost\n::1 localhost\n127.0.1.1 v1\n' >hosts
  echo "nameserver $neighbour" >resolv.conf
  printf '[Match]\nName=eth0\n[Network]\nAddress=%s/24\nGateway=%s\n' "$address" "$neighbour" >eth0.network
  chmod 644 ./*
  {
    echo 'cd /etc'
    for file in hostname hosts resolv.conf; do printf 'rm %s\nwrite %s %s\n' "$file" "$file" "$file"; done
    printf 'cd systemd/network\nwrite eth0.network eth0.network\n'
  } | debugfs -w -f - "$state/disk" >"$state/debugfs.log" 2>&1
)

# All commands share one connection, because a new one takes seconds.
ssh_to() {
  in_net ssh -F none -i "$base/key" -o BatchMode=yes -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null \
    -o LogLevel=ERROR -o ConnectTimeout=60 -o ControlMaster=auto -o ControlPersist=1h -o "ControlPath=$state/ssh" \
    -o ServerAliveInterval=5 -o ServerAliveCountMax=60 "root@$address" "$@"
}

# With -icount the host's clock counts instructions, so no time-out fires in it because this machine is busy.
# cache=unsafe hides nothing: what the host has not written dies with QEMU. And its kernel does not write old pages by
# itself, so a missing fsync shows however late the power is cut.
power_on() {
  local until=$((SECONDS + 900))
  local kernel='root=/dev/vda ro console=ttyS0 quiet net.ifnames=0 mitigations=off no_timer_check tsc=reliable'
  local lazy='sysctl.vm.dirty_writeback_centisecs=0 sysctl.vm.dirty_ratio=60 sysctl.vm.dirty_background_ratio=50'
  qemu_pid >/dev/null || in_net qemu-system-x86_64 -accel tcg,tb-size=512 -icount shift=0,sleep=on -cpu Westmere -m "$memory_mb" \
    -nodefaults -display none -daemonize -pidfile "$state/pid" -serial "file:$state/console.log" \
    -kernel "$base/vmlinuz" -initrd "$base/initrd.img" -append "$kernel $lazy" \
    -drive "file=$state/disk,format=raw,if=virtio,cache=unsafe" -drive "file=$state/spare,format=raw,if=virtio,cache=unsafe" \
    -netdev tap,id=net,ifname=cable,script=no,downscript=no -device virtio-net-pci,netdev=net,romfile= \
    -device virtio-rng-pci </dev/null
  until ssh_to true </dev/null >/dev/null 2>&1; do
    qemu_pid >/dev/null || die "the host has stopped: see $state/console.log"
    [ "$SECONDS" -lt "$until" ] || die "the host does not answer after 15 minutes: see $state/console.log"
    sleep 1
  done
}

# A killed process loses its command line first, and holds its file locks until its last thread exits.
has_exited() { # PID
  [ ! -d "/proc/$1" ] || [ "$(grep -csE '^(State:\s+Z|Threads:\s+1$)' "/proc/$1/status")" = 2 ]
}

power_off() {
  local pid until=$((SECONDS + 60))
  if pid=$(qemu_pid); then
    kill -s KILL "$pid"
    until has_exited "$pid"; do
      [ "$SECONDS" -lt "$until" ] || die "QEMU does not end: process $pid"
      sleep 0.05
    done
  fi
  if [ -S "$state/ssh" ]; then ssh_to -O exit 2>/dev/null || rm -f "$state/ssh"; fi
}

down() {
  power_off
  if [ -e "/run/netns/$netns" ]; then ip netns delete "$netns"; fi
  rm -rf "$state"
}

up() {
  build
  down
  make_network
  make_disks
  power_on
}

put() { # FILE PATH
  local mode
  mode=$(stat -L -c %a "$1")
  ssh_to -- "$(printf 'cat >%q && chmod %q %q && sync %q' "$2" "$mode" "$2" "$2")" <"$1"
}

usage() { sed -n '2,/^set -e/p' "$0" | sed '$d; s/^# \{0,1\}//'; }

verb=${1:-help}
[ $# = 0 ] || shift
[[ $RIG =~ ^[a-z][a-z0-9]*$ ]] || die 'RIG may have only small letters and digits'
case $verb in
  exec | put | net | kill | start) [ -e "$state/disk" ] || die "there is no host: run $0 up" ;;
esac
case $verb in
  check) check ;;
  build) build ;;
  up) up ;;
  down) down ;;
  exec) ssh_to -- "$(printf '%q ' "$@")" ;;
  put) put "${1:?put needs FILE PATH}" "${2:?put needs FILE PATH}" ;;
  net) in_net "$@" ;;
  kill) power_off ;;
  start) power_on ;;
  help | --help | -h) usage ;;
  *)
    usage >&2
    exit 2
    ;;
esac
exit
