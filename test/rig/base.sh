#!/bin/bash
# The system of the hosts with RIG_INIT=systemd: a bare Debian 12 or 13 with systemd, sshd and sudo. Sourced by rig.sh.
# The hosts reach no archive, so the packages that install.sh asks for wait in apt's cache.

base_packages=systemd,systemd-sysv,dbus,procps,ca-certificates,netbase,curl,sudo,openssh-server

suite_of() { # VERSION
  case $1 in
    12) echo bookworm ;;
    13) echo trixie ;;
    *) die "RIG_DEBIAN takes 12 and 13, not $1" ;;
  esac
}

cached_packages() {
  echo docker.io etcd-server iptables nftables dnsmasq-base conntrack iproute2 haproxy keepalived rsync restic \
    git busybox-static wireguard-tools wireguard-go ufw firewalld xfsprogs
  [ "$suite" = bookworm ] || echo docker-cli docker-buildx
}

in_base() { env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin DEBIAN_FRONTEND=noninteractive chroot "$tree" "$@"; }

# The list is recorded, so that a base system from an older checkout gets the missing packages.
cache_packages() {
  # shellcheck disable=SC2046 # a list of names
  in_base apt-get install -y --download-only --no-install-recommends $(cached_packages) &&
    printf '%s\n' $(cached_packages) >>"$tree/var/cache/rig-packages"
}

complete_base() {
  local tree=$base name
  for name in $(cached_packages); do
    grep -qsxF "$name" "$tree/var/cache/rig-packages" && continue
    note "fetching packages for $base"
    { cache_packages || { in_base apt-get update && cache_packages; }; } >>"$base.log" 2>&1 ||
      die "the packages could not be fetched: see $base.log"
  done
}

archive_url() { # LABEL
  # shellcheck disable=SC2016 # a format of apt's
  apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' "Label: $1" | sed -n 1p | grep . ||
    die "apt has no $1 archive on this machine: check its sources and run apt-get update"
}

# Uses the same archives and apt settings as this machine.
fill_base() {
  local tree=$base.new archive security
  archive=$(archive_url Debian) && security=$(archive_url Debian-Security) || return 1
  rm -rf "$tree"
  unshare --mount debootstrap --variant=minbase --include=$base_packages "$suite" "$tree" "$archive" || return 1

  echo "deb $security $suite-security main" >>"$tree/etc/apt/sources.list"
  cp -a /etc/apt/auth.conf.d "$tree/etc/apt/" 2>/dev/null
  apt-config dump | grep '^Acquire::http' >"$tree/etc/apt/apt.conf.d/rig"
  cp /etc/ssl/certs/ca-certificates.crt "$tree/etc/ssl/certs/"
  in_base apt-get update --error-on=any || return 1
  cache_packages || return 1

  rm -f "$tree"/etc/ssh/ssh_host_* "$tree/var/lib/dbus/machine-id"
  mkdir -p "$tree/var/log/journal" "$tree/etc/systemd/system.conf.d"
  # Debian waits 90 s for a container that ignores SIGTERM.
  printf '[Manager]\nDefaultTimeoutStopSec=10s\n' >"$tree/etc/systemd/system.conf.d/rig.conf"
  # The clock and the kernel are this machine's.
  in_base systemctl mask apt-daily.timer apt-daily-upgrade.timer fstrim.timer e2scrub_all.timer systemd-timesyncd.service \
    systemd-modules-load.service
  mv "$tree" "$base"
}

make_base() { # VERSION
  local base=$RIG_BASE-$1 suite
  suite=$(suite_of "$1") || exit 1
  (
    flock 8
    if [ -d "$base" ]; then
      complete_base
      exit 0
    fi
    command -v debootstrap >/dev/null || die 'missing command: debootstrap'
    note "making $base, once"
    fill_base >"$base.log" 2>&1 || die "the base system could not be made: see $base.log"
  ) 8>"$base.lock" || exit 1
}

make_bases() {
  local version
  for version in $RIG_DEBIAN; do make_base "$version"; done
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
