#!/bin/bash
# The system of the hosts with RIG_INIT=systemd: a bare Debian 12 with systemd, sshd and sudo. Sourced by rig.sh.
# The hosts reach no archive, so the packages that install.sh asks for wait in apt's cache.

base_packages=systemd,systemd-sysv,dbus,procps,ca-certificates,netbase,curl,sudo,openssh-server
cached_packages='docker.io etcd-server iptables nftables dnsmasq-base conntrack iproute2 haproxy keepalived rsync restic
  git busybox-static wireguard-tools wireguard-go ufw firewalld'

in_base() { env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin DEBIAN_FRONTEND=noninteractive chroot "$tree" "$@"; }

# The file notes the list, so that a base of an older checkout gets what it lacks.
cache_packages() {
  # shellcheck disable=SC2086 # a list of names
  in_base apt-get install -y --download-only --no-install-recommends $cached_packages &&
    printf '%s\n' $cached_packages >>"$tree/var/cache/rig-packages"
}

complete_base() {
  local tree=$RIG_BASE name
  for name in $cached_packages; do
    grep -qsxF "$name" "$tree/var/cache/rig-packages" && continue
    note "fetching packages for $RIG_BASE"
    { cache_packages || { in_base apt-get update && cache_packages; }; } >>"$RIG_BASE.log" 2>&1 ||
      die "the packages could not be fetched: see $RIG_BASE.log"
  done
}

# From the archive that this machine's apt uses, with its settings.
fill_base() {
  local tree=$RIG_BASE.new archive
  # shellcheck disable=SC2016 # a format of apt's
  archive=$(apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' 'Label: Debian' | head -n 1)
  [ -n "$archive" ] || die 'apt knows no archive of Debian here: apt-get update'
  rm -rf "$tree"
  debootstrap --variant=minbase --include=$base_packages bookworm "$tree" "$archive" || return 1
  cp -a /etc/apt/auth.conf.d "$tree/etc/apt/" 2>/dev/null
  apt-config dump | grep '^Acquire::http' >"$tree/etc/apt/apt.conf.d/rig"
  cp /etc/ssl/certs/ca-certificates.crt "$tree/etc/ssl/certs/"
  in_base apt-get update || return 1
  cache_packages || return 1
  rm -f "$tree"/etc/ssh/ssh_host_* "$tree/var/lib/dbus/machine-id"
  mkdir -p "$tree/var/log/journal" "$tree/etc/systemd/system.conf.d"
  # Debian waits 90 s for a container that ignores SIGTERM.
  printf '[Manager]\nDefaultTimeoutStopSec=10s\n' >"$tree/etc/systemd/system.conf.d/rig.conf"
  # The clock is this machine's.
  in_base systemctl mask apt-daily.timer apt-daily-upgrade.timer fstrim.timer e2scrub_all.timer systemd-timesyncd.service
  mv "$tree" "$RIG_BASE"
}

make_base() {
  (
    flock 8
    if [ -d "$RIG_BASE" ]; then
      complete_base
      exit 0
    fi
    command -v debootstrap >/dev/null || die 'missing command: debootstrap'
    note "making $RIG_BASE, once"
    fill_base >"$RIG_BASE.log" 2>&1 || die "the base system could not be made: see $RIG_BASE.log"
  ) 8>"$RIG_BASE.lock" || exit 1
}

# The client's root may log in on every host as root, and knows their keys.
make_ssh_keys() {
  local name keys=$RIG_DIR/ssh
  mkdir -p "$keys"
  [ -f "$keys/id_ed25519" ] || ssh-keygen -q -t ed25519 -N '' -C client -f "$keys/id_ed25519"
  for name in $(docker_hosts); do
    [ -f "$keys/$name" ] || ssh-keygen -q -t ed25519 -N '' -C "$name" -f "$keys/$name"
    echo "$name,$(address_of "$name") $(cat "$keys/$name.pub")"
  done >"$keys/known_hosts"
}
