#!/bin/bash
# Gives a host of the rig another kind of isolation. It runs in that host, and changes nothing outside it.
#   isolated-host.sh fetch               on this machine: download the packages into SKEP_ENGINES
#   isolated-host.sh runtimes            Docker gets crun and gVisor
#   isolated-host.sh remapped            Docker gets userns-remap and gVisor
#   isolated-host.sh rootless USER TAR   a new user runs Podman, with this image
#   isolated-host.sh as USER COMMAND...  as in a session of that user
set -euo pipefail
cache=${SKEP_ENGINES:-/var/tmp/skep-engines}

fetch() {
  mkdir -p "$cache/isolation/partial"
  apt-get -qq -y -o "Dir::Cache::archives=$cache/isolation" -o Debug::NoLocking=1 -o APT::Sandbox::User=root \
    install --download-only --reinstall --no-install-recommends podman crun uidmap slirp4netns fuse-overlayfs
  "$(dirname "$0")/../../rig/unpack.sh" "$cache/runsc" trixie runsc
}

unpack() {
  for package in "$cache"/isolation/*.deb; do
    dpkg-deb --fsys-tarfile "$package" | tar -x -C / --keep-directory-symlink --exclude=./usr/share/{doc,man,locale}
  done
}

# The kernel lets a user namespace mount /proc only where one is not covered in part, as that of the rig is.
allow_user_namespaces() {
  mkdir -p /run/whole/proc
  chmod 700 /run/whole
  mount -t proc proc /run/whole/proc
}

restart_docker_with() {
  sed -i "s|^{|{$1, |" /etc/docker/daemon.json
  sh /run/docker-service dockerd stop
  sh /run/docker-service dockerd start
}

runtimes() {
  unpack
  cp "$cache/runsc/usr/bin/runsc" /usr/bin/runsc
  restart_docker_with '"runtimes": {"crun": {"path": "/usr/bin/crun"}, "runsc-plain": {"path": "/usr/bin/runsc"}, "runsc": {"path": "/usr/bin/runsc", "runtimeArgs": ["--network=host"]}}'
}

remapped() {
  allow_user_namespaces
  useradd --system skep-remap
  echo skep-remap:300000:65536 | tee -a /etc/subuid >>/etc/subgid
  cp "$cache/runsc/usr/bin/runsc" /usr/bin/runsc
  restart_docker_with '"userns-remap": "skep-remap", "runtimes": {"runsc": {"path": "/usr/bin/runsc"}}'
}

as() {
  exec runuser -u "$1" -- env -C / "XDG_RUNTIME_DIR=/run/user/$(id -u "$1")" "${@:2}"
}

rootless() {
  local user=$1 directory
  unpack
  allow_user_namespaces
  chmod 666 /dev/net/tun
  # The root of a host is an overlay, on which Podman cannot put another.
  chmod 755 /var/lib/docker
  useradd --create-home --home-dir "/var/lib/docker/$user" "$user"
  directory=/run/user/$(id -u "$user")
  install -d -m 700 -o "$user" "$directory"
  (as "$user" podman load -q -i "$2")
  setsid "$0" as "$user" podman system service --time=0 >/var/log/podman.log 2>&1 </dev/null &
  for _ in $(seq 120); do
    if curl -sf -o /dev/null --max-time 10 --unix-socket "$directory/podman/podman.sock" http://engine/_ping; then return; fi
    sleep 0.5
  done
  echo "Podman does not answer: $(tail -n 20 /var/log/podman.log)" >&2 && exit 1
}

case ${1:-} in
  fetch | runtimes | remapped | rootless | as) "$@" ;;
  *) echo 'choose fetch, runtimes, remapped, rootless or as' >&2 && exit 2 ;;
esac
