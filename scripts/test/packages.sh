# shellcheck shell=sh disable=SC2154 # scripts/test.sh sets $work
# The packages that the tests need, from npm and from Debian.

npm_packages() {
  stamp=node_modules/.skep-package-lock.json
  if cmp -s package-lock.json "$stamp"; then return 0; fi
  hidden=node_modules/.package-lock.json
  if [ ! -x node_modules/.bin/node ] || [ ! -f "$hidden" ] || [ -n "$(find package-lock.json -newer "$hidden")" ]; then
    say 'It installs the npm packages into node_modules: npm ci'
    npm ci --no-audit --no-fund || npm ci --no-audit --no-fund || give_up 'npm ci failed'
  fi
  cp package-lock.json "$stamp"
}

# PROGRAM:PACKAGE, or one name for both.
basic_programs='etcd:etcd-server dockerd:docker.io docker:docker.io iptables busybox:busybox-static ps:procps git openssl'
programs="$basic_programs wg:wireguard-tools wireguard-go shellcheck docker-registry pebble lego ip:iproute2
  nft:nftables dnsmasq:dnsmasq-base conntrack musl-gcc:musl-tools ebtables haproxy keepalived rsync mkfs.xfs:xfsprogs
  restic promtool:prometheus python3 curl ssh:openssh-client sshd:openssh-server sudo zsh fish psql:postgresql-client"

# BusyBox must be statically linked, because test images are built from it.
has_program() {
  path=$(command -v "$1") || return 1
  [ "$1" != busybox ] || ! ldd "$(readlink -f "$path")" >/dev/null 2>&1
}

missing_programs() {
  for pair in $programs; do has_program "${pair%:*}" || echo "${pair%:*}"; done | xargs
}

missing_packages() {
  for pair in $programs; do has_program "${pair%:*}" || echo "${pair#*:}"; done | sort -u | xargs
}

# Installs without starting any service that a package brings along.
apt_install() {
  policy=/usr/sbin/policy-rc.d
  ours=
  if [ ! -e "$policy" ]; then
    ours=$policy
    printf '#!/bin/sh\nexit 101\n' >"$policy"
    chmod 755 "$policy"
  fi
  status=0
  # shellcheck disable=SC2086 # a list of names
  apt_get install $1 || { apt_get update && apt_get install $1; } || status=$?
  if [ -n "$ours" ]; then rm -f "$ours"; fi
  [ "$status" = 0 ] || give_up "apt-get could not install $1"
}

apt_get() {
  verb=$1
  shift
  DEBIAN_FRONTEND=noninteractive apt-get -qq -y --no-install-recommends "$verb" "$@" >"$work/apt.log" 2>&1 </dev/null || {
    tail -n 20 "$work/apt.log" >&2
    return 1
  }
}
